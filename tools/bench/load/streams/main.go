// Runs one load over Kafka's protocol, plain gRPC or HTTP, and prints one line of JSON. With -calls or -hold,
// it answers lines of input instead.
// The Go clients need little CPU, so that most of a small machine is left for the brokers.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"log"
	"os"
	"strings"
)

var (
	brokers     = flag.String("brokers", "", "bootstrap addresses, separated by commas")
	load        = flag.String("load", "bulk", "one of the loads in src/streams/clients.ts")
	grpcServers = flag.String("grpc", "", "run the load over plain gRPC on these addresses, separated by commas")
	library     = flag.Bool("library", false, "with -grpc, use the library in clients/go instead of plain stubs")
	httpApi     = flag.String("http", "", "with -grpc, post to those addresses instead: http, http2 or etcd")
	pids        = flag.String("pids", "", "processes of the brokers, separated by spaces")
	authority   = flag.String("tls", "", "PEM file with the brokers' self-signed certificate and its key")
	identities  = flag.Bool("identities", false, "each client has its own certificate, and so its own principal")
	acks        = flag.String("acks", "all", "all or 1")
	sticky      = flag.Bool("sticky", false, "franz-go changes the partition with each batch, not with each record")
	keys        = flag.Bool("keys", false, "each record has a key, which decides its partition")
	syncCounts  = flag.String("sync-counts", "", "folder in which the slow disk counts the syncs of each process")
	flush       = flag.Bool("flush", false, "with -create, Apache Kafka syncs each write to the topic")
	seconds     = flag.Int("seconds", 10, "duration")
	partitions  = flag.Int("partitions", 6, "partitions of the topic")
	replicas    = flag.Int("replicas", 3, "replication factor")
	topic       = flag.String("topic", "", "topic; `replay` reads what an earlier `bulk` has left there")
	brokerCount = flag.Int("broker-count", 3, "brokers of the healthy cluster")
	create      = flag.Bool("create", false, "only create the topic, and wait until it is healthy")
	stable      = flag.Duration("stable", 0, "how long all brokers must be available before the topic is created")
	check       = flag.Bool("check", false, "only check that the topic is healthy")
	remove      = flag.Bool("delete", false, "only delete the topic")
	calls       = flag.String("calls", "", "run the generator with this kind of calls; see calls.go")
	connections = flag.Int("connections", callers, "gRPC connections or Kafka producers of the generator")
	login       = flag.String("login", "", "user:password for the calls that log in")
	hold        = flag.Int("hold", 0, "only hold this many streams; see held.go")
	source      = flag.String("source", "", "local IP address of the generator and of held streams")
	background  = context.Background()
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	flag.Parse()
	log.SetFlags(0)
	if *httpApi != "" {
		must(json.NewEncoder(os.Stdout).Encode(runHttpLoad(*load, *httpApi)))
		return
	}
	client := connect()
	switch {
	case *remove:
		mainTopic().delete(client)
	case *create:
		mainTopic().create(client, *stable)
	case *calls != "":
		generate(callsOf(*calls))
	case *hold > 0:
		holdStreams(*hold)
	case *check:
		must(checkBrokers(client, mainTopic()))
	default:
		name, variant, _ := strings.Cut(*load, "-")
		var p protocol = kafkaProtocol{lz4: name == "lz4"}
		if *library {
			p = libraryProtocol{inGroup: variant == "group"}
		} else if *grpcServers != "" {
			p = &grpcProtocol{withIds: variant == "ids", inGroup: variant == "group"}
		}
		must(json.NewEncoder(os.Stdout).Encode(runLoad(name, variant, p, client)))
	}
}
