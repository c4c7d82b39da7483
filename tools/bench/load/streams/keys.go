// The keys of the records. Each client draws them at random, so that they spread over all partitions.
package main

import (
	"fmt"
	"math/rand"
	"sync"
)

const keyCount = 100000

var allKeys = sync.OnceValue(func() [][]byte {
	all := make([][]byte, keyCount)
	for i := range all {
		all[i] = fmt.Appendf(nil, "customer-%d", i)
	}
	return all
})

// Returns nil without -keys.
func nextKey() []byte {
	if !*keys {
		return nil
	}
	return allKeys()[rand.Intn(keyCount)]
}
