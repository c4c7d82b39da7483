package tidemark

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"sync"
)

// memberNames keeps the consumers of one client from fencing each other with the same [ProcessOptions.Member].
type memberNames struct {
	taken sync.Map // The keys are pairs of a group and a name.
}

// claim returns the wanted name if it is free. Otherwise, it adds a suffix that depends only on the topics, so
// that a restarted process gets the same name.
func (m *memberNames) claim(group, wanted string, topics []string) (name string, release func()) {
	if wanted == "" {
		return "", func() {}
	}
	const maxPrefixBytes = 230 // A name has up to 249 characters.
	checksum := crc32.ChecksumIEEE([]byte(strings.Join(slices.Sorted(slices.Values(topics)), ",")))
	name = wanted
	for number := 1; ; number++ {
		key := [2]string{group, name}
		if _, isTaken := m.taken.LoadOrStore(key, true); !isTaken {
			return name, func() { m.taken.Delete(key) }
		}
		name = fmt.Sprintf("%s-%08x-%d", cutText(wanted, maxPrefixBytes), checksum, number)
	}
}
