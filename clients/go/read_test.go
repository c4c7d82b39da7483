package tidemark

import (
	"strings"
	"testing"
	"time"
)

func (w *world) read() (values chan []byte, done chan error) {
	values = make(chan []byte)
	return values, background(func() error {
		for record, err := range w.topic.Read(w.ctx, nil) {
			if err != nil {
				return err
			}
			values <- record.Data
		}
		return nil
	})
}

func TestReadResumesIfAProxyEndsItsStreamEarly(t *testing.T) {
	simulate(t, func(w *world) {
		values, done := w.read()
		w.accept("ReadRecords").succeed(`records {records {value: "a"}} resume_token: "t1"`)
		equal(w, string(next(w, values)), "a")
		second := w.accept("ReadRecords")
		second.expect(`resume_token: "t1"`)
		second.respond(`caught_up {}`)
		is(w, next(w, done), nil)
	})
}

func TestNeitherASlowLinkNorASlowLoopBreaksAStream(t *testing.T) {
	simulate(t, func(w *world) {
		values, done := w.read()
		call := w.accept("ReadRecords")
		call.host.timePerByte.Store(int64(5 * time.Microsecond))
		call.respond(`records {records {value: "` + strings.Repeat("x", 5<<20) + `"}}`)
		time.Sleep(time.Minute)
		equal(w, len(next(w, values)), 5<<20)
		call.respond(`caught_up {}`)
		is(w, next(w, done), nil)
	})
}

func TestReadWaitsForACodecThatSaysLater(t *testing.T) {
	simulate(t, func(w *world) {
		began := time.Now()
		topic := NewTopic[int](w.client, "t", &TopicOptions{Codec: Codec{Unmarshal: func([]byte, any) error {
			if time.Since(began) < time.Minute {
				return RetryAfter(time.Second, nil)
			}
			return nil
		}}})
		done := background(func() (err error) {
			for _, err = range topic.Read(w.ctx, &ReadOptions{Limit: 1}) {
			}
			return err
		})
		w.accept("ReadRecords").respond(`records {records {value: "1"}}`)
		is(w, next(w, done), nil)
	})
}
