package tidemark_test

import (
	"tidemark"
	"tidemark/tidemarktest"
)

func init() { tidemark.StartNode = tidemarktest.StartNode }
