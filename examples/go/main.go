// Command orders runs the examples of docs/guides/clients.md. Its input and output are lines "KEY VALUE".
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"

	pb "orders/tidemark/v1"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}

func run(args []string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	channel, err := connect()
	if err != nil {
		return err
	}
	defer channel.Close()
	service := pb.NewRecordServiceClient(channel)

	switch {
	case len(args) == 4 && args[0] == "send":
		receipt, err := send(ctx, service, args[1], []byte(args[2]), []byte(args[3]))
		if err == nil && receipt.Duplicate { // The offset of a duplicate is usually unknown (-1).
			fmt.Printf("stored in partition %d by an earlier attempt\n", receipt.Partition)
		} else if err == nil {
			fmt.Printf("stored in partition %d at offset %d\n", receipt.Partition, receipt.Offset)
		}
		return err
	case len(args) == 2 && args[0] == "produce":
		records := make(chan *pb.NewRecord, 1000)
		go readLines(records)
		return produce(ctx, service, args[1], records)
	case len(args) == 3 && args[0] == "consume":
		return consume(ctx, service, args[1], args[2], show)
	case len(args) == 2 && args[0] == "read":
		return read(ctx, service, args[1], show)
	}
	return errors.New("usage: orders send TOPIC KEY VALUE | produce TOPIC | consume GROUP TOPIC | read TOPIC")
}

func readLines(records chan<- *pb.NewRecord) {
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 4<<20)
	for lines.Scan() {
		key, value, _ := strings.Cut(lines.Text(), " ")
		records <- &pb.NewRecord{Key: []byte(key), Value: []byte(value)}
	}
	if err := lines.Err(); err != nil {
		log.Fatal(err)
	}
	close(records)
}

func show(record *pb.ReceivedRecord) error {
	_, err := fmt.Printf("%s %s\n", record.Key, record.Value)
	return err
}
