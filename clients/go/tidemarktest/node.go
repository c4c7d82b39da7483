// Package tidemarktest helps to test applications that use Tidemark.
//
// [Connect] and [StartNode] run a real node. [Offline] needs none: it returns a client that only remembers what
// is written, and with which [RunJob], [RunRecord] and [RunTransform] call a handler once.
package tidemarktest

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"testing"
	"time"

	"tidemark"
)

const startTimeout = 2 * time.Minute

// The shell becomes the node. Its child stops the node when the input ends, which also happens if the test process
// is killed or times out, and so runs no cleanup.
const stopAtEndOfInput = `exec 3<&0; (read -r _ <&3; kill $$) >/dev/null 2>&1 & exec `

// StartNode starts a node on free ports, and returns its address. The node and its data are removed when the test
// ends. A start takes a few seconds, so related subtests can share a node, each with its own Namespace.
//
// It runs `tidemark` from the PATH, or else the shell command in the variable TIDEMARK_COMMAND, such as
// "node /path/to/main.js". It needs a POSIX shell.
func StartNode(t testing.TB) (address string) {
	t.Helper()
	command := cmp.Or(os.Getenv("TIDEMARK_COMMAND"), "tidemark")
	node := exec.Command("sh", "-c", stopAtEndOfInput+command+" dev --port 0 --kafka-port 0 --output json </dev/null")
	var log bytes.Buffer
	node.Stderr = &log
	input, inputError := node.StdinPipe()
	output, outputError := node.StdoutPipe()
	if err := cmp.Or(inputError, outputError, node.Start()); err != nil {
		t.Fatalf("tidemarktest: the node cannot be started: %v", err)
	}
	timeout := time.AfterFunc(startTimeout, func() { input.Close() })
	for lines := bufio.NewScanner(output); address == "" && lines.Scan(); {
		var ready struct{ Addresses map[string]string }
		if json.Unmarshal(lines.Bytes(), &ready) == nil {
			address = ready.Addresses["CLIENT"]
		}
	}
	timeout.Stop()
	go io.Copy(io.Discard, output)
	stop := func() error {
		input.Close()
		return node.Wait()
	}
	if address == "" {
		err := stop()
		t.Fatalf("tidemarktest: `%s dev` has not started (%v); put tidemark on the PATH, or set TIDEMARK_COMMAND\n%s", command, err, &log)
	}
	t.Cleanup(func() {
		if err := stop(); err != nil {
			t.Logf("tidemarktest: the node has ended with %v\n%s", err, &log)
		}
	})
	return address
}

// Connect starts a node as [StartNode] does, and returns a client for it that is closed when the test ends. The
// options can be nil. By default, the client logs to the output of the test.
func Connect(t testing.TB, options *tidemark.ClientOptions) *tidemark.Client {
	t.Helper()
	return connect(t, StartNode(t), options)
}

func connect(t testing.TB, address string, options *tidemark.ClientOptions) *tidemark.Client {
	t.Helper()
	o := *cmp.Or(options, &tidemark.ClientOptions{})
	o.Logger = cmp.Or(o.Logger, slog.New(slog.NewTextHandler(t.Output(), nil)))
	client, err := tidemark.Connect(address, &o)
	if err != nil {
		t.Fatalf("tidemarktest: %v", err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}
