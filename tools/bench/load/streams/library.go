// The library in clients/go with its default settings. Like plain gRPC, each client gets one of the brokers.
package main

import (
	"context"
	"crypto/rand"
	"sync"
	"time"

	"tidemark"
)

type libraryProtocol struct{ inGroup bool }

type libraryProducer struct{ *tidemark.Producer[[]byte] }

func openTopic(name string) *tidemark.Topic[[]byte] {
	var options tidemark.ClientOptions
	if *authority != "" {
		options.TLS = tlsConfig()
	}
	client, err := tidemark.Connect(nextGrpcServer(), &options)
	must(err)
	return tidemark.NewTopic[[]byte](client, name, &tidemark.TopicOptions{Acks: tidemark.Acks(*acks)})
}

// The library treats an empty key as none.
func keyed() *tidemark.SendOptions { return &tidemark.SendOptions{Key: string(nextKey())} }

func openLibraryProducer() libraryProducer {
	p := libraryProducer{openTopic(*topic).NewProducer(nil)}
	for partition := range *partitions {
		p.send(nil, &tidemark.SendOptions{Partition: &partition})
	}
	must(p.Flush(background))
	return p
}

func (libraryProtocol) openProducer() producer { return openLibraryProducer() }

func (libraryProtocol) openService() writeAndWait {
	p := openLibraryProducer()
	return func(value []byte) {
		_, err := p.send(value, keyed()).Wait(background)
		must(err)
	}
}

func (libraryProtocol) openHandler(t benchTopic) writeAndWait {
	handle := openTopic(t.name)
	send := func(value []byte, options *tidemark.SendOptions) {
		_, err := handle.Send(background, value, options)
		must(err)
	}
	forEachPartition(t, func(partition int) { send(nil, &tidemark.SendOptions{Partition: &partition}) })
	return func(value []byte) { send(value, keyed()) }
}

func (l libraryProtocol) read(each func([]byte) bool) func() {
	if l.inGroup {
		return processInGroup(each)
	}
	for record, err := range openTopic(*topic).Read(background, &tidemark.ReadOptions{Follow: true}) {
		must(err)
		if !each(record.Data) {
			break
		}
	}
	return func() {}
}

func processInGroup(each func([]byte) bool) (leave func()) {
	var member sync.WaitGroup
	var oneAtATime sync.Mutex
	running, stop := context.WithCancel(background)
	reading, finish := context.WithCancel(background)
	member.Go(func() {
		must(openTopic(*topic).Process(running, rand.Text(), func(_ context.Context, record *tidemark.Record[[]byte]) error {
			oneAtATime.Lock()
			defer oneAtATime.Unlock()
			if !each(record.Data) {
				finish()
			}
			return nil
		}, nil))
	})
	<-reading.Done()
	return func() {
		stop()
		member.Wait()
	}
}

func (p libraryProducer) send(value []byte, options *tidemark.SendOptions) *tidemark.Delivery {
	delivery, err := p.Send(background, value, options)
	must(err)
	return delivery
}

func (p libraryProducer) writeUntil(end time.Time, values [][]byte) (sent int) {
	for ; sent%maxRecordsPerWrite != 0 || time.Now().Before(end); sent++ {
		p.send(values[sent%len(values)], keyed())
	}
	must(p.Flush(background))
	return sent
}

func (p libraryProducer) writeOnSchedule(s schedule) {
	for i := range s.total {
		time.Sleep(time.Until(s.due(i)))
		p.send(s.value(i), keyed())
	}
	must(p.Flush(background))
}
