package keystate

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/protocol/extension"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// The keys of the entries, and their prefixes.
const (
	versionsKey   = extension.EntryKeyVersions
	mixedKey      = extension.EntryKeysMixed
	ringPrefix    = extension.EntryKeyRingPrefix
	nodePrefix    = extension.EntryKeyReportPrefix
	deletedPrefix = extension.EntryKeyDeletedPrefix
)

const (
	// DeletedMax is the number of deleted topics that are remembered. Shredding drops the keys of
	// topics that were deleted earlier.
	DeletedMax = 10_000
	// partBytes is the size of a part of a ring. A part must fit into a batch of metadata records.
	partBytes = 256 << 10
)

// Versions returns the versions of the ring that seals new data and of the ring that waits for the
// brokers. Zero means that there is none.
func Versions(img *metaimage.Image) (current, next int64) {
	if e := img.Entry(versionsKey); e != nil && len(e.Value) == 16 {
		return int64(binary.BigEndian.Uint64(e.Value)), int64(binary.BigEndian.Uint64(e.Value[8:]))
	}
	return 0, 0
}

func versionsValue(current, next int64) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(current)), uint64(next))
}

func partPrefix(version int64) string { return ringPrefix + strconv.FormatInt(version, 10) + "/" }

// Ring returns the encoded ring with a version, or "".
func Ring(img *metaimage.Image, version int64) string {
	var text strings.Builder
	for e := range img.Entries(partPrefix(version)) {
		text.Write(e.Value)
	}
	return text.String()
}

func partEntries(text string) (entries []metarecord.Entry) {
	for part := range slices.Chunk([]byte(text), bound.Of("keys.part-bytes", partBytes, 64, 512)) {
		entries = append(entries, metarecord.Entry{Key: fmt.Sprintf("%s%03d", partPrefix(VersionOf(text)), len(entries)), Version: 1, Value: part})
	}
	return entries
}

func removal(e *metarecord.Entry) metarecord.Entry {
	return metarecord.Entry{Key: e.Key, Version: e.Version + 1, Remove: true}
}

func partRemovals(img *metaimage.Image, version int64) (entries []metarecord.Entry) {
	for e := range img.Entries(partPrefix(version)) {
		entries = append(entries, removal(e))
	}
	return entries
}

// Propose returns the entries that make an encoded ring the next ring. The controller accepts them
// only while the rings are those of img.
func Propose(img *metaimage.Image, text string) []metarecord.Entry {
	current, next := Versions(img)
	return append(append(partRemovals(img, next), partEntries(text)...), img.NextEntry(versionsKey, versionsValue(current, VersionOf(text))))
}

// Promote returns the records that make the next ring current, or nil if there is no next ring or a
// broker holds it back. The first ring also waits for fenced brokers, which may have no master key.
func Promote(img *metaimage.Image) []metarecord.Record {
	current, next := Versions(img)
	if next == 0 || !slices.ContainsFunc(reports(img), func(r Report) bool { return r.Broker && r.Version == next }) {
		return nil
	}
	for id, b := range img.Brokers() {
		if r, _ := ReportOf(img, id); r.Version != next && (!b.Fenced || current == 0) {
			return nil
		}
	}
	entries := append(partRemovals(img, current), img.NextEntry(versionsKey, versionsValue(next, 0)))
	if current == 0 && img.NumTopics() > 0 {
		entries = append(entries, img.NextEntry(mixedKey, nil))
	}
	return []metarecord.Record{&metarecord.NoOp{Entries: entries}}
}

// Mixed reports whether logs may contain records from before encryption started.
func Mixed(img *metaimage.Image) bool { return img.Entry(mixedKey) != nil }

// Restored returns the records that give a restored cluster an encoded ring as its current ring.
// Its logs count as Mixed, because a backup may be older than a rewrite.
func Restored(text string) (records []metarecord.Record) {
	for _, e := range append(partEntries(text), metarecord.Entry{Key: mixedKey, Version: 1}, metarecord.Entry{Key: versionsKey, Version: 1, Value: versionsValue(VersionOf(text), 0)}) {
		records = append(records, &metarecord.NoOp{Entries: []metarecord.Entry{e}})
	}
	return records
}

// IsReplaced reports whether the records of Restored replace a record of a snapshot.
func IsReplaced(r metarecord.Record) bool {
	noOp, ok := r.(*metarecord.NoOp)
	return ok && slices.ContainsFunc(noOp.Entries, func(e metarecord.Entry) bool {
		return strings.HasPrefix(e.Key, "keys/") && !strings.HasPrefix(e.Key, deletedPrefix)
	})
}

// Report is a node's statement about its keys.
type Report struct {
	// Version is the newest ring that the node has accepted. A broker accepts a ring by opening it.
	Version int64 `json:"version"`
	Broker  bool  `json:"broker"`
	// Master is the master key that protects the node's metadata log, if it has one.
	Master string `json:"master,omitempty"`
	// Followed is the Wrapped.KeyVersion of the latest ring for which the node has wrapped its own
	// keys again. It is set only if the node got another master key than the ring has.
	Followed int64 `json:"followed,omitempty"`
	// Stored is the newest ring that the node has written to the object store.
	Stored int64  `json:"stored,omitempty"`
	Error  string `json:"error,omitempty"`
}

func reportKey(node int32) string { return nodePrefix + strconv.Itoa(int(node)) }

// Entry returns the entry that replaces a node's report in img.
func (r Report) Entry(img *metaimage.Image, node int32) metarecord.Entry {
	value, _ := json.Marshal(r) // the fields cannot fail
	return img.NextEntry(reportKey(node), value)
}

// ReportOf returns a node's latest report, and whether it has sent one.
func ReportOf(img *metaimage.Image, node int32) (r Report, ok bool) {
	e := img.Entry(reportKey(node))
	ok = e != nil && json.Unmarshal(e.Value, &r) == nil
	return r, ok
}

func reports(img *metaimage.Image) (all []Report) {
	for e := range img.Entries(nodePrefix) {
		var r Report
		if json.Unmarshal(e.Value, &r) == nil {
			all = append(all, r)
		}
	}
	return all
}

// Stored returns the version of the newest ring in the object store.
func Stored(img *metaimage.Image) (version int64) {
	for _, r := range reports(img) {
		version = max(version, r.Stored)
	}
	return version
}

// Deleted returns the topics that were deleted since encryption started, oldest first. Backups may
// still need their keys.
func Deleted(img *metaimage.Image) (topics []metaimage.TopicRef) {
	for e := range img.Entries(deletedPrefix) {
		if id, err := kafka.ParseUUID(path.Base(e.Key)); err == nil {
			topics = append(topics, metaimage.TopicRef{ID: id, Name: string(e.Value)})
		}
	}
	return topics
}

// WithDeleted appends the records that remember the topics that records delete.
func WithDeleted(img *metaimage.Image, records []metarecord.Record) []metarecord.Record {
	if current, _ := Versions(img); current == 0 {
		return records
	}
	var entries []metarecord.Entry
	for _, r := range records {
		if r, ok := r.(*metarecord.RemoveTopic); ok {
			key := fmt.Sprintf("%s%019d/%s", deletedPrefix, img.Offset(), r.TopicID)
			entries = append(entries, img.NextEntry(key, []byte(img.Topic(r.TopicID).Name)))
		}
	}
	known := slices.Collect(img.Entries(deletedPrefix))
	for _, e := range known[:min(max(len(known)+len(entries)-DeletedMax, 0), len(known))] {
		entries = append(entries, removal(e))
	}
	for _, e := range entries {
		records = append(records, &metarecord.NoOp{Entries: []metarecord.Entry{e}})
	}
	return records
}
