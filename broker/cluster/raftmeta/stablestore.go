package raftmeta

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"runtime"
	"sort"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/longlock"
)

// The file moldau.stable is big endian and has two slots of stableSlotBytes. The valid slot with
// the highest sequence number is current. A change is written to the other slot, so a torn write
// leaves the previous values intact. After the sync, the change is also copied to the first slot,
// without a sync. Otherwise corruption of the current slot would restore an older vote, and the
// node could vote twice.
//
//	slot     magic 4 "MSTB" | version u32 | sequence u64 | length u32 | crc32c u32 of all but itself | payload
//	payload  count u16 | count times: key length u16, key, value length u16, value
const (
	stableMagic     = "MSTB"
	stableVersion   = 1
	stableHeaderLen = 24
	stableSlotBytes = 4096

	stableKeysMax       = 32
	stableValueBytesMax = 1024
)

// The keys that Raft writes as a pair: first the term of a vote, and then the candidate.
const (
	keyLastVoteTerm = "LastVoteTerm"
	keyLastVoteCand = "LastVoteCand"
)

// StableStore stores Raft's term and vote.
//
// Raft writes a vote with two calls, first the term and then the candidate, and grants it only
// after both. The store holds the first value in memory until the second arrives, so that both
// change atomically with one sync.
type StableStore struct {
	guard *Guard

	mu     longlock.Lock
	file   vfs.File
	seq    uint64
	values map[string]string
	staged *string // LastVoteTerm, waiting for LastVoteCand
	failed error
}

var _ raft.StableStore = (*StableStore)(nil)

// openStable opens the file in dir. fresh means that no other Raft file exists. In that case the
// file is created if it is missing or incomplete.
func openStable(fsys vfs.FS, dir string, guard *Guard, fresh bool) (s *StableStore, err error) {
	s = &StableStore{guard: guard, values: map[string]string{}}
	path := dir + "/" + stableName
	s.file, err = fsys.Open(path)
	if err == nil {
		if err = s.load(); err == nil {
			err = s.resync()
		}
		if err == nil {
			return s, nil
		}
		err = errors.Join(err, s.file.Close())
		if !fresh || !errors.Is(err, ErrDamaged) {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	} else if !fresh || !errors.Is(err, fs.ErrNotExist) {
		if errors.Is(err, fs.ErrNotExist) {
			err = fmt.Errorf("%w: %w", ErrDamaged, err)
		}
		return nil, fmt.Errorf("open raft term and vote: %w", err)
	}
	if s.file, err = fsys.Create(path); err != nil {
		return nil, fmt.Errorf("create raft term and vote: %w", err)
	}
	if err := s.file.Truncate(2 * stableSlotBytes); err != nil {
		return nil, errors.Join(err, s.file.Close())
	}
	if err := s.persist(); err != nil {
		return nil, errors.Join(err, s.file.Close())
	}
	// Guarantee (Raft): the term and vote are durable, so the file's name must be too.
	if err := fsys.SyncDir(dir); err != nil {
		return nil, errors.Join(fmt.Errorf("sync directory of raft term and vote: %w", err), s.file.Close())
	}
	return s, nil
}

// load reads the newest valid slot. A read error fails the load, because that slot may hold the
// newest vote. A torn slot was never acknowledged and is ignored.
func (s *StableStore) load() error {
	b := make([]byte, stableSlotBytes)
	found := false
	for slot := int64(0); slot < 2; slot++ {
		n, err := s.file.ReadAt(b, slot*stableSlotBytes)
		if err != nil && !errors.Is(err, io.EOF) {
			return fmt.Errorf("read raft term and vote: %w", err)
		}
		seq, values, err := parseStableSlot(b[:n])
		if errors.Is(err, ErrNewerFormat) {
			return err
		}
		if err == nil && (!found || seq > s.seq) {
			found, s.seq, s.values = true, seq, values
		}
	}
	if !found {
		return fmt.Errorf("both copies of the raft term and vote are corrupt: %w", ErrDamaged)
	}
	return nil
}

// resync rewrites the current slot in place and syncs it. If the previous process did not sync the
// slot, it is readable but not on disk. If its sync failed, the kernel considers the page clean.
// The other slot holds the same or the previous values, so a torn write is harmless.
func (s *StableStore) resync() error { return s.write(s.seq) }

func parseStableSlot(b []byte) (seq uint64, values map[string]string, err error) {
	if len(b) < stableHeaderLen || string(b[:4]) != stableMagic {
		return 0, nil, ErrDamaged
	}
	n := int(binary.BigEndian.Uint32(b[16:]))
	if n > len(b)-stableHeaderLen {
		return 0, nil, ErrDamaged
	}
	payload := b[stableHeaderLen : stableHeaderLen+n]
	if stableCRC(b, payload) != binary.BigEndian.Uint32(b[20:]) {
		return 0, nil, ErrDamaged
	}
	if v := binary.BigEndian.Uint32(b[4:]); v != stableVersion {
		return 0, nil, fmt.Errorf("format is %d, but this binary supports %d: %w", v, stableVersion, ErrNewerFormat)
	}
	values, err = parseStablePayload(payload)
	return binary.BigEndian.Uint64(b[8:]), values, err
}

func stableCRC(header, payload []byte) uint32 {
	sum := make([]byte, 0, 20+len(payload))
	sum = append(sum, header[:20]...)
	return crcOf(append(sum, payload...))
}

func parseStablePayload(p []byte) (map[string]string, error) {
	next := func() (string, bool) {
		if len(p) < 2 || len(p)-2 < int(binary.BigEndian.Uint16(p)) {
			return "", false
		}
		n := int(binary.BigEndian.Uint16(p))
		text := string(p[2 : 2+n])
		p = p[2+n:]
		return text, true
	}
	if len(p) < 2 {
		return nil, ErrDamaged
	}
	count := int(binary.BigEndian.Uint16(p))
	p = p[2:]
	if count > stableKeysMax {
		return nil, ErrDamaged
	}
	values := make(map[string]string, count)
	for range count {
		key, ok1 := next()
		value, ok2 := next()
		if !ok1 || !ok2 {
			return nil, ErrDamaged
		}
		values[key] = value
	}
	return values, nil
}

// persist writes the values to the other slot, which becomes the current one.
func (s *StableStore) persist() error {
	if err := s.write(s.seq + 1); err != nil {
		return err
	}
	s.seq++
	return nil
}

// write writes the values to the slot for sequence number seq, syncs, and then copies them to the
// other slot.
func (s *StableStore) write(seq uint64) error {
	keys := make([]string, 0, len(s.values))
	for key := range s.values { //det:ok sorted below
		keys = append(keys, key)
	}
	sort.Strings(keys)
	payload := binary.BigEndian.AppendUint16(nil, uint16(len(keys)))
	for _, key := range keys {
		payload = binary.BigEndian.AppendUint16(payload, uint16(len(key)))
		payload = append(payload, key...)
		payload = binary.BigEndian.AppendUint16(payload, uint16(len(s.values[key])))
		payload = append(payload, s.values[key]...)
	}
	if len(payload) > stableSlotBytes-stableHeaderLen {
		return fmt.Errorf("raft stable values take %d bytes, but the limit is %d", len(payload), stableSlotBytes-stableHeaderLen)
	}
	b := append(make([]byte, 0, stableHeaderLen+len(payload)), stableMagic...)
	b = binary.BigEndian.AppendUint32(b, stableVersion)
	b = binary.BigEndian.AppendUint64(b, seq)
	b = binary.BigEndian.AppendUint32(b, uint32(len(payload)))
	b = binary.BigEndian.AppendUint32(b, stableCRC(b, payload))
	b = append(b, payload...)
	if _, err := s.file.WriteAt(b, int64(seq%2)*stableSlotBytes); err != nil {
		return fmt.Errorf("write raft term and vote: %w", err)
	}
	// Guarantee (Raft): a term that was seen and a vote that was granted are never forgotten.
	if err := s.file.Sync(); err != nil {
		return fmt.Errorf("sync raft term and vote: %w", err)
	}
	_, _ = s.file.WriteAt(b, int64((seq+1)%2)*stableSlotBytes) // best effort: the copy only guards against corruption
	return nil
}

// Set stores a value durably, except for the term of a vote (see StableStore).
//
// Raft panics if it cannot store its term. On a failure, Set therefore reports the error to the
// node, which stops, and terminates the calling goroutine.
func (s *StableStore) Set(key, val []byte) error {
	if len(val) > stableValueBytesMax {
		return fmt.Errorf("raft stable value %q has %d bytes, but the limit is %d", key, len(val), stableValueBytesMax)
	}
	defer s.guard.enter()()
	if err := s.set(string(key), string(val)); err != nil {
		s.guard.Fail(err)
		runtime.Goexit()
	}
	return nil
}

func (s *StableStore) set(key, val string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failed != nil {
		return s.failed
	}
	if key == keyLastVoteTerm {
		s.staged = &val
		return nil
	}
	old, had := s.values[key]
	changed := !had || old != val
	if key == keyLastVoteCand && s.staged != nil {
		changed = changed || s.values[keyLastVoteTerm] != *s.staged
		s.values[keyLastVoteTerm] = *s.staged
		s.staged = nil
	}
	if !changed {
		return nil
	}
	if _, ok := s.values[key]; !ok && len(s.values) >= stableKeysMax {
		return fmt.Errorf("cannot add raft stable value %q: the limit is %d keys", key, stableKeysMax)
	}
	s.values[key] = val
	// Each attempt writes the whole slot again, so it may follow a failed sync.
	if err := s.guard.space.pauseWhileFull(s.persist); err != nil {
		s.failed = fmt.Errorf("%w: %w", ErrFailed, err)
		return err
	}
	return nil
}

// Get returns the value of key, or an empty value if it was never set.
func (s *StableStore) Get(key []byte) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if string(key) == keyLastVoteTerm && s.staged != nil {
		return []byte(*s.staged), nil
	}
	return []byte(s.values[string(key)]), nil
}

// SetUint64 is Set for a number. Setting an unset key to 0 writes nothing, because GetUint64
// already returns 0 for it.
func (s *StableStore) SetUint64(key []byte, val uint64) error {
	if old, err := s.GetUint64(key); err == nil && old == val {
		return nil
	}
	return s.Set(key, binary.BigEndian.AppendUint64(nil, val))
}

// GetUint64 returns the number stored for key, or 0 if there is none.
func (s *StableStore) GetUint64(key []byte) (uint64, error) {
	b, err := s.Get(key)
	if err != nil || len(b) == 0 {
		return 0, err
	}
	if len(b) != 8 {
		return 0, fmt.Errorf("raft stable value %q is not a number: %w", key, ErrDamaged)
	}
	return binary.BigEndian.Uint64(b), nil
}

// Close closes the file.
func (s *StableStore) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failed == nil {
		s.failed = ErrClosed
	}
	return s.file.Close()
}
