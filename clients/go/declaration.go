package tidemark

import (
	"context"
	"errors"
	"sync/atomic"
)

// A declaration creates a topic or queue on first use, and again after it was deleted.
type declaration struct {
	fullName string
	create   func(context.Context) error
	exists   atomic.Bool
	creating chan struct{} // It is full while create runs.
}

func newDeclaration(fullName string, create func(context.Context) error) *declaration {
	return &declaration{fullName: fullName, create: create, creating: make(chan struct{}, 1)}
}

func (d *declaration) ensure(ctx context.Context) error {
	if d.exists.Load() {
		return nil
	}
	select {
	case d.creating <- struct{}{}:
		defer func() { <-d.creating }()
	case <-ctx.Done():
		return new(retrier).interrupted(ctx)
	}
	if d.exists.Load() {
		return nil
	}
	err := d.create(ctx)
	d.exists.Store(err == nil)
	return err
}

// withDeclared calls write when all targets exist. If one was deleted, it creates it and writes once more.
func withDeclared(ctx context.Context, write func() error, targets ...*declaration) (err error) {
	for range 2 {
		for _, target := range targets {
			if err := target.ensure(ctx); err != nil {
				return err
			}
		}
		if err = write(); !errors.Is(err, ErrNotFound) {
			break
		}
		for _, target := range targets {
			target.exists.Store(false)
		}
	}
	return err
}
