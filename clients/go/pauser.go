package tidemark

import "sync"

// Pauser pauses partitions of the consumers that have it in their [ProcessOptions]. A consumer keeps a paused
// partition, but begins none of its records. With [ProcessTopics], a number stands for that partition of each
// topic. The zero value pauses nothing, and must not be copied after use.
type Pauser struct {
	mu          sync.Mutex
	all         bool
	byPartition map[int]bool // These entries override all.
	changed     broadcast
}

// Pause pauses the partitions, or all of them if none is named. Running handlers continue.
func (p *Pauser) Pause(partitions ...int) { p.set(true, partitions) }

// Resume continues the partitions, or all of them if none is named.
func (p *Pauser) Resume(partitions ...int) { p.set(false, partitions) }

func (p *Pauser) set(isPaused bool, partitions []int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(partitions) == 0 {
		p.all, p.byPartition = isPaused, nil
	} else if p.byPartition == nil {
		p.byPartition = map[int]bool{}
	}
	for _, partition := range partitions {
		p.byPartition[partition] = isPaused
	}
	p.changed.notify()
}

func (p *Pauser) isPaused(partition int32) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if isPaused, isListed := p.byPartition[int(partition)]; isListed {
		return isPaused
	}
	return p.all
}

func (p *Pauser) nextChange() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.changed.next()
}
