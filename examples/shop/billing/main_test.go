// These tests call the handler with made-up records, so they need no broker.
package main

import (
	"context"
	"errors"
	"testing"

	"tidemark"
	"tidemark/tidemarktest"
)

var order = tidemark.Record[Order]{Data: Order{ID: "o-1", Email: "ann@example.com", Quantity: 2, UnitCents: 350}}

func TestAnOrderGetsOneInvoice(t *testing.T) {
	offline := tidemarktest.Offline(t, nil)
	billing := NewBilling(offline.Client)
	if outcome := tidemarktest.RunTransform(offline, billing.orders, order, billing.Bill); outcome.Err != nil {
		t.Fatal(outcome.Err)
	}
	want := Invoice{OrderID: "o-1", Email: "ann@example.com", Cents: 700}
	if sent := tidemarktest.Sent(offline, billing.invoices); len(sent) != 1 || sent[0].Data != want {
		t.Errorf("the invoices are %v, want only %v", sent, want)
	}
}

func TestAnAttemptThatIsNotCommittedBillsNothing(t *testing.T) {
	offline := tidemarktest.Offline(t, nil)
	billing := NewBilling(offline.Client)
	billAndFail := func(ctx context.Context, record *tidemark.Record[Order], tx *tidemark.Transaction) error {
		return errors.Join(billing.Bill(ctx, record, tx), errors.New("a failure before the commit"))
	}
	tidemarktest.RunTransform(offline, billing.orders, order, billAndFail)
	if sent := tidemarktest.Sent(offline, billing.invoices); len(sent) != 0 {
		t.Errorf("%d invoices are stored, want none", len(sent))
	}
}

func TestAnInvalidOrderGetsNoFurtherAttempt(t *testing.T) {
	offline := tidemarktest.Offline(t, nil)
	billing := NewBilling(offline.Client)
	invalid := tidemark.Record[Order]{Data: Order{ID: "o-2", Quantity: -1, UnitCents: 350}}
	if outcome := tidemarktest.RunTransform(offline, billing.orders, invalid, billing.Bill); !outcome.Unrecoverable {
		t.Errorf("the error is %v, want an unrecoverable one", outcome.Err)
	}
}
