package tidemark_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"time"

	"tidemark"
)

type Mail struct {
	To string `json:"to"`
}

func ExampleQueue_Add() {
	ctx, client := context.Background(), connect()
	defer client.Close()
	mails := tidemark.NewQueue[Mail](client, "mails", nil)
	// A job whose ID is taken is dropped.
	for range 2 {
		job, err := mails.Add(ctx, Mail{"ann@example.com"}, &tidemark.AddOptions{ID: "welcome-ann"})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(job.ID, "is a duplicate:", job.Duplicate)
	}
	// Output:
	// welcome-ann is a duplicate: false
	// welcome-ann is a duplicate: true
}

func ExampleQueue_AddMany() {
	ctx, client := context.Background(), connect()
	defer client.Close()
	jobs := []tidemark.NewJob[Mail]{{Data: Mail{"ann@example.com"}}, {Data: Mail{"bob@example.com"}}}
	results, err := tidemark.NewQueue[Mail](client, "mails", nil).AddMany(ctx, jobs)
	// If only some jobs have failed, the error is an AddManyError, which has the error of each.
	fmt.Println(len(results), err)
	// Output: 2 <nil>
}

func ExampleQueue_Process() {
	client := connect()
	defer client.Close()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	mails := tidemark.NewQueue[Mail](client, "mails", &tidemark.QueueOptions{Attempts: 3, Backoff: 10 * time.Millisecond})
	if _, err := mails.Add(ctx, Mail{"ann@example.com"}, nil); err != nil {
		log.Fatal(err)
	}
	send := func(_ context.Context, job *tidemark.Job[Mail]) (any, error) {
		fmt.Println("attempt", job.Attempt, "for", job.Data.To)
		if job.Attempt == 1 {
			return nil, errors.New("the mail server is busy")
		}
		stop() // A service gets its context from signal.NotifyContext instead.
		return nil, nil
	}
	if err := mails.Process(ctx, send, &tidemark.WorkerOptions{Concurrency: 10}); err != nil {
		log.Fatal(err)
	}
	// Output:
	// attempt 1 for ann@example.com
	// attempt 2 for ann@example.com
}

func ExampleQueue_Wait() {
	ctx, client := context.Background(), connect()
	defer client.Close()
	mails := tidemark.NewQueue[Mail](client, "mails", nil)
	go mails.Process(ctx, func(_ context.Context, job *tidemark.Job[Mail]) (any, error) {
		return "sent to " + job.Data.To, nil
	}, nil)

	job, err := mails.Add(ctx, Mail{"ann@example.com"}, nil)
	if err != nil {
		log.Fatal(err)
	}
	var result string
	if err := mails.Wait(ctx, job.ID, &result); err != nil {
		log.Fatal(err)
	}
	fmt.Println(result)
	// Output: sent to ann@example.com
}

func ExampleQueue_List() {
	ctx, client := context.Background(), connect()
	defer client.Close()
	mails := tidemark.NewQueue[Mail](client, "mails", nil)
	if _, err := mails.Add(ctx, Mail{"ann@example.com"}, &tidemark.AddOptions{ID: "reminder", Delay: time.Hour}); err != nil {
		log.Fatal(err)
	}
	for job, err := range mails.List(ctx, tidemark.JobDelayed) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(job.ID, job.Data.To)
	}
	// Output: reminder ann@example.com
}

func ExampleQueue_Cron() {
	ctx, client := context.Background(), connect()
	defer client.Close()
	mails := tidemark.NewQueue[Mail](client, "mails", nil)
	next, err := mails.Cron(ctx, "weekly-report", "0 7 * * 1", Mail{"team@example.com"}, &tidemark.CronOptions{TimeZone: "UTC"})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(next.UTC().Format("Monday 15:04"))
	// Output: Monday 07:00
}

func ExampleClient_AddFlow() {
	ctx, client := context.Background(), connect()
	defer client.Close()
	pages, books := tidemark.NewQueue[int](client, "pages", nil), tidemark.NewQueue[string](client, "books", nil)
	go pages.Process(ctx, func(_ context.Context, page *tidemark.Job[int]) (any, error) {
		return fmt.Sprintf("page-%d.pdf", page.Data), nil
	}, nil)
	// A parent runs after its children.
	go books.Process(ctx, func(ctx context.Context, book *tidemark.Job[string]) (any, error) {
		children, err := book.Children(ctx)
		for _, child := range children {
			fmt.Println(book.Data, "has", string(child.Result))
		}
		return nil, err
	}, nil)

	book, err := client.AddFlow(ctx, books.FlowJob("manual", nil, pages.FlowJob(1, nil), pages.FlowJob(2, nil)))
	if err != nil {
		log.Fatal(err)
	}
	if err := books.Wait(ctx, book.ID, nil); err != nil {
		log.Fatal(err)
	}
	// Unordered output:
	// manual has "page-1.pdf"
	// manual has "page-2.pdf"
}

func ExampleClient_Health() {
	client := connect()
	defer client.Close()
	health := func(w http.ResponseWriter, _ *http.Request) {
		if err := client.Health(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	}
	response := httptest.NewRecorder()
	health(response, httptest.NewRequest("GET", "/health", nil))
	fmt.Println(response.Code)
	// Output: 200
}
