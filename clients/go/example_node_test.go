// The examples share one real node, which starts when the first of them needs it.

package tidemark_test

import (
	"crypto/rand"
	"flag"
	"fmt"
	"log"
	"os"
	"sync"
	"testing"

	"tidemark"
	"tidemark/tidemarktest"
)

const cli = "../../packages/cli/dist/main.js"

var examples exampleRun

// nodeAddress returns the address of the node.
var nodeAddress = sync.OnceValue(func() string {
	os.Setenv("TIDEMARK_COMMAND", "node "+cli)
	return tidemarktest.StartNode(&examples)
})

// connect returns a client with its own namespace, so that no example sees the data of another.
func connect() *tidemark.Client {
	client, err := tidemark.Connect(nodeAddress(), &tidemark.ClientOptions{Namespace: rand.Text()})
	if err != nil {
		log.Fatal(err)
	}
	return client
}

func TestMain(m *testing.M) {
	flag.Parse()
	if _, err := os.Stat(cli); err != nil && flag.Lookup("test.skip").Value.String() == "" {
		fmt.Println("The examples are skipped, because they need `make build`.")
		flag.Set("test.skip", "^Example")
	}
	m.Run()
	for _, cleanup := range examples.cleanups {
		cleanup()
	}
}

// An example has no [testing.T], so exampleRun has the methods that [tidemarktest.StartNode] calls.
type exampleRun struct {
	testing.TB
	cleanups []func()
}

func (r *exampleRun) Cleanup(cleanup func())          { r.cleanups = append(r.cleanups, cleanup) }
func (*exampleRun) Helper()                           {}
func (*exampleRun) Logf(format string, args ...any)   { log.Printf(format, args...) }
func (*exampleRun) Fatalf(format string, args ...any) { log.Fatalf(format, args...) }
