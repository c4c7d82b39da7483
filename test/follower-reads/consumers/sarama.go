// sarama's consumer. ../zone-consumer.ts describes the arguments and the output.
package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/IBM/sarama"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	config := sarama.NewConfig()
	config.Version = sarama.V3_6_0_0
	config.RackID = os.Args[3]
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	consumer := must(sarama.NewConsumer(strings.Split(os.Args[1], ","), config))
	for _, partition := range must(consumer.Partitions(os.Args[2])) {
		reader := must(consumer.ConsumePartition(os.Args[2], partition, sarama.OffsetOldest))
		go func() {
			for message := range reader.Messages() {
				fmt.Println(string(message.Value))
			}
			fmt.Println("stopped reading partition", partition)
		}()
	}
	select {}
}
