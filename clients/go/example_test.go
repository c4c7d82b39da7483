package tidemark_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"

	"tidemark"
)

type Mail struct {
	To string `json:"to"`
}

// The examples assume these variables.
var (
	ctx    context.Context
	client *tidemark.Client
	mails  *tidemark.Queue[Mail]
)

func ExampleQueue_AddMany() {
	jobs := []tidemark.NewJob[Mail]{{Data: Mail{"ann@example.com"}}, {Data: Mail{"bob@example.com"}}}
	results, err := mails.AddMany(ctx, jobs)
	if failed := new(tidemark.AddManyError); errors.As(err, &failed) {
		for i, err := range failed.Errors {
			fmt.Println(jobs[i].Data.To, results[i].ID, err)
		}
	}
}

func ExampleQueue_List() {
	for job, err := range mails.List(ctx, tidemark.JobDead) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(job.ID, job.Data.To, job.LastError)
	}
}

func ExampleQueue_Cron() {
	options := &tidemark.CronOptions{TimeZone: "Europe/Berlin", Job: tidemark.AddOptions{Key: "report"}}
	next, err := mails.Cron(ctx, "daily-report", "0 7 * * *", Mail{"team@example.com"}, options)
	fmt.Println(next, err)
}

func ExampleProcessTopics() {
	topics := []*tidemark.Topic[json.RawMessage]{
		tidemark.NewTopic[json.RawMessage](client, "orders", nil),
		tidemark.NewTopic[json.RawMessage](client, "refunds", nil),
	}
	err := tidemark.ProcessTopics(ctx, topics, "audit", func(_ context.Context, record *tidemark.Record[json.RawMessage]) error {
		fmt.Println(record.Topic, string(record.Data))
		return nil
	}, nil)
	fmt.Println(err)
}

func ExampleClient_Health() {
	http.HandleFunc("GET /health", func(w http.ResponseWriter, _ *http.Request) {
		if err := client.Health(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
}

func ExampleHeaders_Set() {
	headers := tidemark.Headers{{Key: "tenant", Value: []byte("a")}}
	headers.Set("tenant", "b")
	fmt.Println(len(headers), headers.Get("tenant"))
	// Output: 1 b
}
