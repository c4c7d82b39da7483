package tidemark

import (
	"context"
	"strings"
	"testing"
	"time"
)

func TestADurationWithoutAUnitIsRefused(t *testing.T) {
	simulate(t, func(w *world) {
		ctx, cancel := context.WithTimeout(w.ctx, time.Minute)
		defer cancel()
		add := func(queue QueueOptions, job AddOptions) error {
			return errorOf(NewQueue[int](w.client, "jobs", &queue).Add(ctx, 1, &job))
		}
		consume := func(options ProcessOptions) error { return w.topic.Process(ctx, "group", nil, &options) }
		for i, err := range []error{
			errorOf(Connect("", &ClientOptions{SendTimeout: 30})),
			errorOf(Connect("", &ClientOptions{ShutdownTimeout: 30})),
			add(QueueOptions{Backoff: 30}, AddOptions{}),
			add(QueueOptions{DeduplicationWindow: 30}, AddOptions{}),
			add(QueueOptions{}, AddOptions{Timeout: 30}),
			add(QueueOptions{}, AddOptions{Backoff: 30}),
			add(QueueOptions{}, AddOptions{ID: "a", Debounce: 30}),
			w.queue.Process(ctx, nil, &WorkerOptions{MaxProcessingTime: 30}),
			consume(ProcessOptions{Backoff: 30}),
			consume(ProcessOptions{MaxProcessingTime: 30}),
		} {
			if !strings.Contains(detailsOf(err).Message, "as in 30 * time.Second") {
				w.Errorf("call %d has returned %v", i, err)
			}
		}
		for _, duration := range []time.Duration{0, time.Nanosecond, time.Millisecond} {
			is(w, requireUnit("Backoff", duration), nil)
		}
	})
}
