package tidemark

import (
	"slices"
	"time"

	pb "tidemark/v1"
)

// A processed record waits this long for the rest of its message, whose single ID costs the broker much less.
const acknowledgementDelay = 20 * time.Millisecond

// A heldRecord was delivered to a consumer, and is neither acknowledged nor released.
type heldRecord struct {
	*pb.ReceivedRecord
	message *heldMessage
	isLost  bool // The consumer must do nothing further with it.
}

// A heldMessage stands for records that have arrived together.
type heldMessage struct {
	id        []byte
	count     int
	processed [][]byte // These acknowledgements are not sent yet.
	dueAt     time.Time
}

func deliveryIDs(records []*heldRecord) (ids [][]byte) {
	for _, record := range records {
		if !record.isLost {
			ids = append(ids, record.DeliveryId)
		}
	}
	return ids
}

// acknowledgements tracks processed records until the broker has confirmed them.
type acknowledgements struct {
	pending     []*heldMessage // They are in the order of dueAt.
	unconfirmed map[string][]byte
}

// add reports whether the result of take has changed.
func (a *acknowledgements) add(record *heldRecord) bool {
	message := record.message
	message.processed = append(message.processed, record.DeliveryId)
	if len(message.processed) == 1 {
		message.dueAt = time.Now().Add(acknowledgementDelay)
		a.pending = append(a.pending, message)
	}
	return len(message.processed) == 1 || len(message.processed) == message.count
}

// take returns the IDs to send now, and when the next ones are due. It uses the ID of a message only for all
// of its records, so never after one of them was released, lost or acknowledged alone.
func (a *acknowledgements) take(all bool) (ids [][]byte, nextAt time.Time) {
	var kept []*heldMessage
	now := time.Now()
	for _, message := range a.pending {
		switch {
		case len(message.processed) == message.count:
			ids = append(ids, message.id)
		case all || !now.Before(message.dueAt):
			ids = append(ids, message.processed...)
		default:
			kept = append(kept, message)
			continue
		}
		message.processed = nil
	}
	if a.pending = kept; len(kept) > 0 {
		nextAt = kept[0].dueAt
	}
	for _, id := range ids {
		a.unconfirmed[string(id)] = id
	}
	return ids, nextAt
}

func (a *acknowledgements) confirm(ids [][]byte) {
	for _, id := range ids {
		delete(a.unconfirmed, string(id))
	}
}

func (a *acknowledgements) areConfirmed(ids [][]byte) bool {
	return !slices.ContainsFunc(ids, func(id []byte) bool { return a.unconfirmed[string(id)] != nil })
}
