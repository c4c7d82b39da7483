package tidemarktest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"tidemark"
	"tidemark/tidemarktest"
)

func expect(t *testing.T, expected string, values ...any) {
	t.Helper()
	if actual := strings.TrimSpace(fmt.Sprintln(values...)); actual != expected {
		t.Errorf("got %q, expected %q", actual, expected)
	}
}

func TestRunJobShowsWhatAHandlerHasWritten(t *testing.T) {
	client := tidemarktest.Offline(t, &tidemark.ClientOptions{Namespace: "shop"})
	queue, audit := tidemark.NewQueue[int](client.Client, "q", &tidemark.QueueOptions{Attempts: 2}), tidemark.NewTopic[string](client.Client, "audit", nil)
	errOdd := errors.New("odd")
	handler := func(ctx context.Context, job *tidemark.Job[int]) (any, error) {
		children, _ := job.Children(ctx)
		job.Log(fmt.Sprint(job.Attempt, len(children)))
		audit.Send(ctx, "direct", nil)
		audit.SendIn(job.Transaction, "committed", nil)
		queue.AddIn(job.Transaction, job.Data+1, &tidemark.AddOptions{Delay: time.Hour})
		if job.Data%2 == 1 {
			return nil, tidemark.Unrecoverable(errOdd)
		}
		return job.Data * 2, job.Progress(50)
	}
	failed := tidemarktest.RunJob(client, queue, tidemark.Job[int]{Data: 1}, handler)
	expect(t, "true true 1 0", errors.Is(failed.Err, errOdd), failed.Unrecoverable, len(tidemarktest.Sent(client, audit)), len(tidemarktest.Added(client, queue)))

	done := tidemarktest.RunJob(client, queue, tidemark.Job[int]{Data: 2, Attempt: 3}, handler, tidemark.Child{ID: "c"})
	expect(t, "<nil> 4 50 [3 1]", done.Err, string(done.Result), string(done.Progress), done.Logs)
	added := tidemarktest.Added(client, queue)[0]
	expect(t, "committed 3 delayed", tidemarktest.Sent(client, audit)[2].Data, added.Data, added.State)
}

func TestEachOutcomeOfARecord(t *testing.T) {
	client := tidemarktest.Offline(t, nil)
	topic := tidemark.NewTopic[string](client.Client, "t", nil)
	handler := func(_ context.Context, record *tidemark.Record[string], tx *tidemark.Transaction) error {
		topic.SendIn(tx, fmt.Sprint(record.Data, record.Attempt, record.IsTombstone), nil)
		if record.Data == "panic" {
			panic("no")
		}
		return map[string]error{"fail": errors.New("no"), "later": tidemark.Postpone(time.Hour), "bad": tidemark.Unrecoverable(errors.New("no"))}[record.Data]
	}
	for data, expected := range map[string]string{
		"ok": "<nil> false false", "fail": "no false false", "panic": "panic: no false false",
		"later": "postponed by 1h0m0s false true", "bad": "no true false",
	} {
		record := tidemark.Record[string]{Data: data, Attempt: 2}
		outcome := tidemarktest.RunTransform(client, topic, record, handler)
		expect(t, expected, outcome.Err, outcome.Unrecoverable, outcome.Postponed)
		outcome = tidemarktest.RunRecord(client, topic, record, func(ctx context.Context, record *tidemark.Record[string]) error {
			return handler(ctx, record, &tidemark.Transaction{})
		})
		expect(t, expected, outcome.Err, outcome.Unrecoverable, outcome.Postponed)
	}
	tidemarktest.RunTransform(client, topic, tidemark.Record[string]{IsTombstone: true}, handler)
	sent := tidemarktest.Sent(client, topic)
	expect(t, "2 ok2 false 1 true", len(sent), sent[0].Data, sent[1].Data)
	expect(t, "true", tidemarktest.RunTransform(client, topic, tidemark.Record[string]{Value: []byte("no JSON")}, handler).Unrecoverable)
}

func TestAnOfflineClientRemembersProducersAndRefusesWhatNeedsABroker(t *testing.T) {
	client := tidemarktest.Offline(t, nil)
	topic, queue := tidemark.NewTopic[int](client.Client, "t", nil), tidemark.NewQueue[int](client.Client, "q", nil)
	producer := topic.NewProducer(nil)
	producer.Send(t.Context(), 7, nil)
	expect(t, "<nil>", producer.Close(t.Context()))
	expect(t, "7", tidemarktest.Sent(client, topic)[0].Data)
	for _, err := range []error{queue.Wait(t.Context(), "a", nil), queue.Process(t.Context(), nil, nil)} {
		expect(t, "true", strings.Contains(err.Error(), "an offline client"))
	}
}
