package tidemarkotel_test

import (
	"context"
	"errors"
	"testing"

	"go.opentelemetry.io/otel/codes"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"tidemark"
	tidemarkotel "tidemark/otel"
	"tidemark/tidemarktest"
)

func TestATraceRunsFromAHeaderThroughAHandlerIntoItsTransaction(t *testing.T) {
	spans := tracetest.NewSpanRecorder()
	middleware := tidemarkotel.Middleware(sdk.NewTracerProvider(sdk.WithSpanProcessor(spans)))
	client := tidemarktest.Offline(t, &tidemark.ClientOptions{Middleware: []tidemark.Middleware{middleware}})
	queue, audit := tidemark.NewQueue[int](client.Client, "mails", nil), tidemark.NewTopic[int](client.Client, "audit", nil)
	const traceID, parentID = "0af7651916cd43dd8448eb211c80319c", "b7ad6b7169203331"
	job := tidemark.Job[int]{}
	job.Headers.Set("traceparent", "00-"+traceID+"-"+parentID+"-01")
	job.Headers.Set("tracestate", "a=1")

	tidemarktest.RunJob(client, queue, job, func(_ context.Context, job *tidemark.Job[int]) (any, error) {
		return nil, audit.SendIn(job.Transaction, 1, nil)
	})
	ended := spans.Ended()
	consumer, producer := ended[len(ended)-2], ended[len(ended)-1]
	if consumer.SpanKind() != trace.SpanKindConsumer || consumer.Parent().SpanID().String() != parentID {
		t.Errorf("the span %s has the parent %v", consumer.Name(), consumer.Parent().SpanID())
	}
	if producer.Name() != "send audit" || producer.Parent().SpanID() != consumer.SpanContext().SpanID() {
		t.Errorf("the span %s is no child of the handler's", producer.Name())
	}
	headers := tidemarktest.Sent(client, audit)[0].Headers
	if headers.Get("traceparent") != "00-"+traceID+"-"+producer.SpanContext().SpanID().String()+"-01" || headers.Get("tracestate") != "a=1" {
		t.Errorf("the record has the headers %s", headers)
	}

	tidemarktest.RunJob(client, queue, job, func(context.Context, *tidemark.Job[int]) (any, error) { return nil, errors.New("no") })
	ended = spans.Ended()
	if status := ended[len(ended)-1].Status(); status.Code != codes.Error {
		t.Errorf("the span of a failed handler has the status %v", status)
	}
}
