package tidemark_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"tidemark"
)

type Order struct {
	Total int `json:"total"`
}

func ExampleConnect() {
	// Name a proxy, or several brokers: "node1:9290,node2:9290,node3:9290".
	client, err := tidemark.Connect(nodeAddress(), nil)
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	receipt, err := tidemark.NewTopic[string](client, "greetings", nil).Send(context.Background(), "hello", nil)
	fmt.Println(receipt.Offset, err)
	// Output: 0 <nil>
}

func ExampleTopic_Send() {
	ctx, client := context.Background(), connect()
	defer client.Close()
	orders := tidemark.NewTopic[Order](client, "orders", &tidemark.TopicOptions{Partitions: 3, Acks: tidemark.AcksAll})
	// The second record repeats an ID, so it is not stored.
	for _, id := range []string{"order-1", "order-1", "order-2"} {
		receipt, err := orders.Send(ctx, Order{42}, &tidemark.SendOptions{Key: "ann", ID: id})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(id, "is a duplicate:", receipt.Duplicate)
	}
	// Output:
	// order-1 is a duplicate: false
	// order-1 is a duplicate: true
	// order-2 is a duplicate: false
}

func ExampleTopic_NewProducer() {
	ctx, client := context.Background(), connect()
	defer client.Close()
	producer := tidemark.NewTopic[Order](client, "orders", nil).NewProducer(nil)
	var last *tidemark.Delivery
	for total := range 1000 {
		delivery, err := producer.Send(ctx, Order{total}, &tidemark.SendOptions{Key: "ann"})
		if err != nil {
			log.Fatal(err)
		}
		last = delivery
	}
	// Close waits until all records are stored.
	if err := producer.Close(ctx); err != nil {
		log.Fatal(err)
	}
	receipt, err := last.Wait(ctx)
	fmt.Println(receipt.Offset, err)
	// Output: 999 <nil>
}

func ExampleTopic_Read() {
	ctx, client := context.Background(), connect()
	defer client.Close()
	orders := tidemark.NewTopic[Order](client, "orders", nil)
	for _, total := range []int{42, 7} {
		if _, err := orders.Send(ctx, Order{total}, &tidemark.SendOptions{Key: "ann"}); err != nil {
			log.Fatal(err)
		}
	}
	// Without the option Follow, the loop ends after the existing records.
	for record, err := range orders.Read(ctx, nil) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(record.Offset, record.Key, record.Data.Total)
	}
	// Output:
	// 0 ann 42
	// 1 ann 7
}

func ExampleTopic_Process() {
	client := connect()
	defer client.Close()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	orders := tidemark.NewTopic[Order](client, "orders", nil)
	if _, err := orders.Send(ctx, Order{42}, &tidemark.SendOptions{Key: "ann"}); err != nil {
		log.Fatal(err)
	}
	bill := func(_ context.Context, order *tidemark.Record[Order]) error {
		fmt.Println(order.Key, "pays", order.Data.Total)
		stop() // A service gets its context from signal.NotifyContext instead.
		return nil
	}
	if err := orders.Process(ctx, "billing", bill, nil); err != nil {
		log.Fatal(err)
	}
	// Output: ann pays 42
}

func ExampleProcessTopics() {
	client := connect()
	defer client.Close()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	orders, refunds := tidemark.NewTopic[Order](client, "orders", nil), tidemark.NewTopic[Order](client, "refunds", nil)
	if _, err := refunds.Send(ctx, Order{42}, nil); err != nil {
		log.Fatal(err)
	}
	audit := func(_ context.Context, record *tidemark.Record[Order]) error {
		fmt.Println(record.Topic, record.Data.Total)
		stop()
		return nil
	}
	if err := tidemark.ProcessTopics(ctx, []*tidemark.Topic[Order]{orders, refunds}, "audit", audit, nil); err != nil {
		log.Fatal(err)
	}
	// Output: refunds 42
}

func ExampleTopic_Transform() {
	ctx, client := context.Background(), connect()
	defer client.Close()
	orders, amounts := tidemark.NewTopic[Order](client, "orders", nil), tidemark.NewTopic[int](client, "amounts", nil)
	if err := amounts.Create(ctx); err != nil {
		log.Fatal(err)
	}
	// The amount is committed together with the group's position, so it is stored exactly once.
	go orders.Transform(ctx, "invoicing", func(_ context.Context, order *tidemark.Record[Order], tx *tidemark.Transaction) error {
		return amounts.SendIn(tx, order.Data.Total, &tidemark.SendOptions{Key: order.Key})
	}, nil)

	if _, err := orders.Send(ctx, Order{42}, &tidemark.SendOptions{Key: "ann"}); err != nil {
		log.Fatal(err)
	}
	for amount, err := range amounts.Read(ctx, &tidemark.ReadOptions{Follow: true, Limit: 1}) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(amount.Key, amount.Data)
	}
	// Output: ann 42
}

func ExampleClient_Transaction() {
	ctx, client := context.Background(), connect()
	defer client.Close()
	debits, credits := tidemark.NewTopic[int](client, "debits", nil), tidemark.NewTopic[int](client, "credits", nil)
	for _, amount := range []int{500, 5} {
		err := client.Transaction(ctx, func(tx *tidemark.Transaction) error {
			if err := debits.SendIn(tx, amount, nil); err != nil {
				return err
			}
			if amount > 100 {
				return errors.New("above the limit") // The debit is not stored either.
			}
			return credits.SendIn(tx, amount, nil)
		})
		fmt.Println("transfer", amount, err)
	}
	for debit, err := range debits.Read(ctx, &tidemark.ReadOptions{Follow: true, Limit: 1}) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println("first debit", debit.Data)
	}
	// Output:
	// transfer 500 above the limit
	// transfer 5 <nil>
	// first debit 5
}

func ExampleError() {
	ctx, client := context.Background(), connect()
	defer client.Close()
	_, err := tidemark.NewTopic[[]byte](client, "files", nil).Send(ctx, make([]byte, 2<<20), nil)
	if failure := new(tidemark.Error); errors.As(err, &failure) {
		fmt.Println(failure.Name, errors.Is(err, tidemark.ErrInvalidRequest))
	}
	// Output: MESSAGE_TOO_LARGE true
}

func ExampleHeaders_Set() {
	headers := tidemark.Headers{{Key: "tenant", Value: []byte("a")}}
	headers.Set("tenant", "b")
	fmt.Println(len(headers), headers.Get("tenant"))
	// Output: 1 b
}
