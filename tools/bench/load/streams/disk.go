// Reads the counters of the brokers' disk.
package main

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// The unit of the statistics of a block device, whatever the size of its sectors.
const sectorBytes = 512

// The syncs of each broker so far, as the slow disk of tools/harness counts them. Empty without -sync-counts.
func syncsByBroker() (all []uint64) {
	if *syncCounts == "" {
		return nil
	}
	for _, pid := range strings.Fields(*pids) {
		count, err := os.ReadFile(filepath.Join(*syncCounts, pid))
		must(err)
		all = append(all, binary.NativeEndian.Uint64(count))
	}
	return all
}

// Flushes the page cache, and returns the bytes that the device of the temporary folder has written so far, or
// 0 if that folder has no block device. Unlike the counters of a process, this includes the file system's own
// writes, and does not count a large page of the cache in full when only a part of it has changed.
func flushedDeviceBytes() int {
	syscall.Sync()
	var folder syscall.Stat_t
	must(syscall.Stat(os.TempDir(), &folder))
	stat, err := os.ReadFile(fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(folder.Dev), unix.Minor(folder.Dev)))
	if os.IsNotExist(err) {
		return 0
	}
	must(err)
	sectors, err := strconv.Atoi(strings.Fields(string(stat))[6])
	must(err)
	return sectors * sectorBytes
}
