// Single writes with Go's own HTTP client: to the HTTP API of Tidemark, or to the JSON gateway of etcd.
// Clients go to the servers in turn, as they would behind a load balancer.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math/rand"
	"net/http"
	"sync"
)

type httpClient struct {
	*http.Client
	url string
}

// Over HTTP/1.1, the client keeps a connection for each of its callers. Over HTTP/2, they share one.
func newHttpClient(isHttp2 bool) httpClient {
	transport := &http.Transport{MaxIdleConnsPerHost: callers, Protocols: new(http.Protocols)}
	transport.Protocols.SetHTTP1(!isHttp2)
	transport.Protocols.SetHTTP2(isHttp2)
	transport.Protocols.SetUnencryptedHTTP2(isHttp2)
	scheme := "http://"
	if *authority != "" {
		scheme, transport.TLSClientConfig = "https://", tlsConfig()
	}
	return httpClient{&http.Client{Transport: transport}, scheme + nextGrpcServer()}
}

func (c httpClient) post(path, contentType string, body []byte) {
	response, err := c.Post(c.url+path, contentType, bytes.NewReader(body))
	must(err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	must(err)
	if response.StatusCode != http.StatusOK {
		log.Fatalf("%s: %s", response.Status, text)
	}
}

func recordsPath() string { return "/v1/topics/" + *topic + "/records?acks=" + *acks }

// Like the other clients, it first stores an empty record in every partition.
func openPoster(isHttp2 bool, isShared bool) writeAndWait {
	const contentType = "application/octet-stream"
	client, path := newHttpClient(isHttp2), recordsPath()
	touch := func(partition int) { client.post(fmt.Sprint(path, "&partition=", partition), contentType, nil) }
	touch(0)
	if isShared {
		forEachPartition(mainTopic(), touch)
	} else {
		for partition := range *partitions {
			touch(partition)
		}
	}
	return func(value []byte) {
		if key := nextKey(); key != nil {
			client.post(path+"&key="+string(key), contentType, value)
		} else {
			client.post(path, contentType, value)
		}
	}
}

// A put always needs a key.
func openEtcdWriter() writeAndWait {
	client := newHttpClient(false)
	put := func(value []byte) {
		body, err := json.Marshal(map[string][]byte{"key": allKeys()[rand.Intn(keyCount)], "value": value})
		must(err)
		client.post("/v3/kv/put", "application/json", body)
	}
	put(nil)
	return put
}

// `api` is the value of -http.
func runHttpLoad(name, api string) figures {
	isShared := name == "handlers"
	open := func() writeAndWait { return openPoster(api == "http2", isShared) }
	if api == "etcd" {
		open = openEtcdWriter
	}
	if isShared {
		open = sync.OnceValue(open)
	}
	return closedLoop(open)
}
