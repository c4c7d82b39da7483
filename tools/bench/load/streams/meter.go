// Measures a load from inside the client, so that connecting and closing do not count.
package main

import (
	"bytes"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// The unit of CPU times in /proc.
const clockTick = 10 * time.Millisecond

// `Figures` in src/streams/results.ts describes the fields.
type figures struct {
	RecordsPerSecond float64 `json:"recordsPerSecond"`
	BrokerCpuUs      float64 `json:"brokerCpuUs"`
	ClientCpuUs      float64 `json:"clientCpuUs"`
	P50Ms            float64 `json:"p50Ms,omitempty"`
	P99Ms            float64 `json:"p99Ms,omitempty"`
	SyncsPerSecond   float64 `json:"syncsPerSecond,omitempty"`
	DiskBytes        float64 `json:"diskBytes,omitempty"`
}

type meter struct {
	started              time.Time
	brokerCpu, clientCpu time.Duration
	syncs                []uint64
	deviceBytes          int
	lock                 sync.Mutex
	latenciesMs          []float64
}

func (m *meter) start() {
	m.deviceBytes, m.syncs = flushedDeviceBytes(), syncsByBroker()
	m.brokerCpu, m.clientCpu, m.started = brokerCpu(), clientCpu(), time.Now()
}

func (m *meter) addLatency(since time.Time) {
	ms := time.Since(since).Seconds() * 1000
	m.lock.Lock()
	defer m.lock.Unlock()
	m.latenciesMs = append(m.latenciesMs, ms)
}

func (m *meter) stop(records int) figures {
	perRecord := func(cpu time.Duration) float64 { return float64(cpu.Microseconds()) / float64(records) }
	elapsedSeconds := time.Since(m.started).Seconds()
	result := figures{
		RecordsPerSecond: float64(records) / elapsedSeconds,
		BrokerCpuUs:      perRecord(brokerCpu() - m.brokerCpu),
		ClientCpuUs:      perRecord(clientCpu() - m.clientCpu),
	}
	for i, syncs := range syncsByBroker() {
		result.SyncsPerSecond = max(result.SyncsPerSecond, float64(syncs-m.syncs[i])/elapsedSeconds)
	}
	result.DiskBytes = float64(flushedDeviceBytes()-m.deviceBytes) / float64(records**brokerCount)
	if last := len(m.latenciesMs) - 1; last >= 0 {
		slices.Sort(m.latenciesMs)
		result.P50Ms, result.P99Ms = m.latenciesMs[last/2], m.latenciesMs[last*99/100]
	}
	return result
}

func clientCpu() time.Duration {
	var usage syscall.Rusage
	must(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func brokerCpu() (total time.Duration) {
	for _, pid := range strings.Fields(*pids) {
		stat, err := os.ReadFile("/proc/" + pid + "/stat")
		must(err)
		// These fields are utime and stime. The name before them is in parentheses, and can contain spaces.
		for _, field := range bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])[11:13] {
			ticks, err := strconv.Atoi(string(field))
			must(err)
			total += time.Duration(ticks) * clockTick
		}
	}
	return total
}
