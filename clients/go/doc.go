// Package tidemark sends and processes the records and jobs of a Tidemark cluster.
//
// [Connect] returns a [Client], which a whole program shares. A [Topic] holds records, which every consumer
// group processes in order. A [Queue] holds jobs, each of which goes to one worker. The library retries
// temporary failures, moves to another broker when one stops responding, and resumes its streams there.
//
// Calls fail with the error of their context, with [ErrClosed], or with an [Error], whose class [errors.Is] tells:
// [ErrUnavailable] is temporary, and the others, such as [ErrInvalidRequest], need a change before a retry.
//
// Every pointer to options can be nil, and a zero field selects its default. All types are safe for
// concurrent use, unless they say otherwise. README.md has complete programs, and the package tidemarktest helps
// with tests.
package tidemark
