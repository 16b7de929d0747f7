package catalog

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// Head describes a cut. The object of its restore point holds the Head's Ref.
type Head struct {
	Point backupapi.Point
	// Missing names the first partitions that could not take part.
	Missing []string `json:",omitempty"`
	// Metadata and Logs are the pages of EncodeImage and of AppendLog. Only Metadata is sealed.
	Metadata, Logs []Ref
}

// Named returns the objects that a cut needs. at is the place of its head.
func Named(at Ref, h *Head, logs []Log) map[Object]bool {
	named := map[Object]bool{at.Object: true}
	for _, pages := range [][]Ref{h.Metadata, h.Logs} {
		for _, page := range pages {
			named[page.Object] = true
		}
	}
	for i := range logs {
		for _, e := range logs[i].Extents {
			named[e.Object] = true
		}
	}
	return named
}

// The keys of the metadata entries that belong to backups.
const (
	EntryPrefix = extension.EntryBackupPrefix
	// EntryState holds the State.
	EntryState = EntryPrefix + "state"
	// EntryHold is written during each hold. The image that contains it is the cut's metadata.
	EntryHold = EntryPrefix + "hold"
	// EntryDamage holds the findings of verifications.
	EntryDamage = EntryPrefix + "damage"
	// EntryOrigin holds the Origin of a restored cluster.
	EntryOrigin = EntryPrefix + "origin"
)

// State is the committed state of a cluster's backups. A point with sequence number 0 is absent.
type State struct {
	// Newest is the newest committed cut, and Head is the place of its head.
	Newest backupapi.Point
	Head   Ref
	// Whole is the newest committed cut that is not partial.
	Whole backupapi.Point
	// Oldest is the oldest cut that is kept. It limits all deletions in the store.
	Oldest backupapi.Point
	// Resumed is the number of the first cut after older metadata was put back or recovered, or 0. Some
	// earlier cuts belong to a lost history, so their roots say nothing about the objects of later cuts.
	Resumed int64 `json:",omitempty"`
	// Released reports that backups were disabled, and that tiered storage no longer keeps objects
	// for the restore points. The next cut clears it.
	Released bool `json:",omitempty"`
}

// Origin identifies the backup from which a cluster was restored.
type Origin struct {
	Cluster string
	Point   backupapi.Point
	// At is the time by which the operator selected Point, as the operator gave it.
	At string
	// FencedBelow is greater than every producer ID that the source cluster has assigned.
	FencedBelow int64
}

// StateOf returns the State in an image, which is zero before the first backup.
func StateOf(img *metaimage.Image) (s State, err error) {
	if e := img.Entry(EntryState); e != nil {
		err = Decode(e.Value, &s)
	}
	return s, err
}

// OriginOf returns the Origin in an image. ok is false if the cluster was not restored.
func OriginOf(img *metaimage.Image) (o Origin, ok bool) {
	e := img.Entry(EntryOrigin)
	ok = e != nil && Decode(e.Value, &o) == nil
	return o, ok
}

// format is the version of all encodings in this package.
const format = 1

// Encode encodes the JSON form of a value: | CRC-32C of the rest u32 | format u8 | JSON |.
func Encode(v any) []byte {
	text, err := json.Marshal(v)
	invariant.Check(err == nil, "encode %T: %v", v, err)
	b := append([]byte{0, 0, 0, 0, format}, text...)
	binary.BigEndian.PutUint32(b, checksum(b[4:]))
	return b
}

// Decode is the inverse of Encode.
func Decode(b []byte, v any) error {
	switch {
	case len(b) < 5 || binary.BigEndian.Uint32(b) != checksum(b[4:]):
		return fmt.Errorf("%w: wrong checksum", ErrCorrupt)
	case b[4] != format:
		var newer struct{ RequiredVersion string } // a later format must keep this field readable
		required := "a newer moldau"
		if json.Unmarshal(b[5:], &newer) == nil && newer.RequiredVersion != "" {
			required = "moldau " + newer.RequiredVersion + " or later"
		}
		return fmt.Errorf("the backup has format %d, but this binary supports format %d: start %s", b[4], format, required)
	}
	return json.Unmarshal(b[5:], v)
}

// OldestKept returns the oldest of the points that must be kept: the point that covers the time
// cutoffMs, the newest whole point, and the point with the sequence number pinned, unless that is
// 0. The result is not older than current. If no point is whole, damage is ignored, because waiting
// would protect nothing.
//
// A clock may have been wrong. A point with an old time therefore expires no earlier point that is still within the
// retention. A point from after nowMs protects nothing, because it would stop all expiry until that time.
func OldestKept(points []backupapi.Point, current backupapi.Point, cutoffMs, nowMs, pinned int64) backupapi.Point {
	if len(points) == 0 {
		return current
	}
	limit := points[len(points)-1].Sequence
	whole, ok := backupapi.NewestWhole(points, limit)
	points = slices.Clone(points)
	for i := range points {
		points[i].Damaged = false
	}
	if !ok {
		whole, ok = backupapi.NewestWhole(points, limit)
	}
	if ok {
		limit = whole.Sequence
	} else if current.Sequence > 0 && !current.Partial { // the listing omits it
		return current
	}
	if pinned > 0 {
		limit = min(limit, pinned)
	}
	for _, p := range points {
		if p.Sequence >= current.Sequence && cutoffMs < p.TimeMs && p.TimeMs <= nowMs {
			limit = min(limit, p.Sequence)
		}
		if p.Sequence > current.Sequence && (current.Sequence == 0 || p.Sequence <= limit && p.TimeMs <= cutoffMs) {
			current = p
		}
	}
	return current
}
