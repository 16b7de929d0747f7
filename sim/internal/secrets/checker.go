package secrets

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/linearizability/history"
)

// Planted is the text that clients put into records and metadata, and that must reach no disk.
const Planted = "planted-plaintext"

const fileBytesMax = 64 << 20

// The kinds of violations.
const (
	plaintext = iota
	keyOnDisk
	nonceReused
	keyLost
	keyNotShredded
	kinds
)

// Checker checks that no plaintext and no key reaches a disk, that no nonce seals two texts, and
// that the ring loses exactly the keys of shredded topics. A nil Checker checks nothing. It is not
// safe for concurrent use.
type Checker struct {
	Server *Server
	// Mixed is set if the cluster starts without encryption, so that plaintext is allowed.
	Mixed bool
	// Trace receives each violation.
	Trace func(what string)

	newest *ring            // the cluster's ring with the highest version
	nodes  map[string]*ring // by host
	keys   [][]byte         // all stored keys of all rings
	tags   map[[nonceLen]byte][tagLen]byte
	used   []usedKey
	counts [kinds]int64
}

// usedKey is a key that has sealed a batch.
type usedKey struct {
	topic topicID
	id    uint32
}

func (c *Checker) violation(kind int, format string, args ...any) {
	if c.counts[kind]++; c.counts[kind] <= 3 {
		c.Trace(fmt.Sprintf(format, args...))
	}
}

// LoadRings reads the rings in a node's metadata log directory.
func (c *Checker) LoadRings(host string, disk vfs.FS, dir string) {
	if c.nodes == nil {
		c.nodes, c.tags = map[string]*ring{}, map[[nonceLen]byte][tagLen]byte{}
	}
	if r := c.load(disk, dir+"/__cluster_metadata-0/moldau.keys"); r != nil {
		c.nodes[host] = r
	}
	if r := c.load(disk, dir+"/moldau.keyring"); r != nil && (c.newest == nil || r.Version > c.newest.Version) {
		c.newest = r
	}
}

func (c *Checker) load(disk vfs.FS, name string) *ring {
	file, _ := vfs.ReadFile(disk, name, fileBytesMax) // it may not exist yet
	r := openRing(file)
	if r == nil {
		return nil
	}
	for _, key := range r.all {
		if !slices.ContainsFunc(c.keys, func(k []byte) bool { return bytes.Equal(k, key) }) {
			c.keys = append(c.keys, key)
		}
	}
	return r
}

// Inspect checks the files below a directory of a node. If search is set, it also searches all
// their bytes, including those of journals and temporary files.
func (c *Checker) Inspect(host string, disk vfs.FS, dir string, search bool) {
	infos, _ := disk.List(dir) // it may have been removed
	for _, info := range infos {
		name := dir + "/" + info.Name
		isLog, isRaft, isCheckpoint := path.Ext(name) == ".log", strings.HasPrefix(info.Name, "moldau.raft."), path.Ext(name) == ".checkpoint"
		if info.Dir {
			c.Inspect(host, disk, name, search)
			continue
		}
		if !search && !isLog && !isRaft && !isCheckpoint {
			continue
		}
		data, _ := vfs.ReadFile(disk, name, fileBytesMax)
		switch where := host + ":" + name; {
		case isLog:
			c.inspectLog(where, data, topicOf(disk, dir))
		case isRaft:
			c.inspectRaft(where, data)
		case isCheckpoint && len(data) > 0 && !isBlob(data) && !c.Mixed:
			c.violation(plaintext, "%s is not encrypted", where)
		}
		if search {
			c.search(host+":"+name, data)
		}
	}
}

func topicOf(disk vfs.FS, dir string) topicID {
	text, _ := vfs.ReadFile(disk, dir+"/"+seglog.PartitionMetadataFile, fileBytesMax)
	id, _ := seglog.ParsePartitionMetadata(text) // zero if the file is missing
	return id
}

func (c *Checker) search(where string, data []byte) {
	if !c.Mixed && bytes.Contains(data, []byte(Planted)) {
		c.violation(plaintext, "%s contains the planted plaintext", where)
	}
	for _, key := range slices.Concat(c.keys, c.Server.wrappedKeys()) {
		if bytes.Contains(data, key) || bytes.Contains(data, base64.StdEncoding.AppendEncode(nil, key)) {
			c.violation(keyOnDisk, "%s contains a key", where)
		}
	}
}

func (c *Checker) inspectLog(where string, data []byte, topic topicID) {
	eachBatch(data, func(b []byte) bool {
		if isSealed(b) {
			c.noteNonce(where, b[batchKeyAt+4:])
			if used := (usedKey{topic, binary.BigEndian.Uint32(b[batchKeyAt:])}); topic != (topicID{}) && !slices.Contains(c.used, used) {
				c.used = append(c.used, used)
			}
		} else if hasRecords(b) && !c.Mixed {
			c.violation(plaintext, "%s: the batch at offset %d is not encrypted", where, binary.BigEndian.Uint64(b))
		}
		return true
	})
}

func (c *Checker) inspectRaft(where string, data []byte) {
	eachEntry(data, func(fixed, data []byte) bool {
		if isBlob(data) {
			c.noteNonce(where, data[len(blobMagic)+4:len(data)-4])
		} else if isCommand := fixed[raftKindAt] == 0; isCommand && !c.Mixed {
			c.violation(plaintext, "%s: entry %d is not encrypted", where, binary.BigEndian.Uint64(fixed))
		}
		return true
	})
}

// noteNonce checks a nonce, ciphertext and tag. Replicas have copies with the same tag.
func (c *Checker) noteNonce(where string, sealed []byte) {
	nonce, tag := [nonceLen]byte(sealed), [tagLen]byte(sealed[len(sealed)-tagLen:])
	if known, ok := c.tags[nonce]; ok && known != tag {
		c.violation(nonceReused, "%s: nonce %x seals two texts", where, nonce)
	}
	c.tags[nonce] = tag
}

// PlainLog returns the batches of a segment in their plain form, up to the first batch whose key is
// not known yet.
func (c *Checker) PlainLog(raw []byte, topic [16]byte, partition int32) (plain []byte) {
	if c == nil {
		return raw
	}
	eachBatch(raw, func(b []byte) bool {
		if isSealed(b) {
			b = c.newest.openBatch(b, topic, partition)
		}
		plain = append(plain, b...)
		return b != nil
	})
	return plain
}

// PlainRaft is like PlainLog for a segment of a node's Raft log.
func (c *Checker) PlainRaft(raw []byte, host string) []byte {
	if c == nil {
		return raw
	}
	plain := make([]byte, raftHeaderLen)
	eachEntry(raw, func(fixed, data []byte) bool {
		ok := true
		if isBlob(data) {
			data, ok = c.nodes[host].openBlob(data)
		}
		if body := slices.Concat(fixed, data); ok {
			plain = append(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(plain, uint32(len(body))), checksum(body)), body...)
		}
		return ok
	})
	return plain
}

// checkRing compares the newest ring with the keys that have sealed batches.
func (c *Checker) checkRing() {
	if c.newest == nil {
		return
	}
	dropped := map[string]bool{} // by topic id; false while the keys are being dropped
	for _, x := range c.newest.Shredded {
		dropped[x.ID] = x.Masters > 0
	}
	for _, k := range c.used {
		topic := base64.RawURLEncoding.EncodeToString(k.topic[:])
		has := c.newest.key(k.topic, k.id) != nil
		if gone, shredded := dropped[topic]; !has && !shredded {
			c.violation(keyLost, "ring %d does not have key %d of topic %s", c.newest.Version, k.id, topic)
		} else if has && gone {
			c.violation(keyNotShredded, "ring %d still has key %d of the shredded topic %s", c.newest.Version, k.id, topic)
		}
	}
}

// Violations returns the results for the history. Call it once, after the final inspection.
func (c *Checker) Violations() (all []history.Leftover) {
	c.checkRing()
	for kind, what := range [kinds]string{
		"plaintexts on disk", "keys on disk", "nonces that seal two texts", "keys that the ring has lost", "keys of shredded topics",
	} {
		all = append(all, history.Leftover{What: what, Count: c.counts[kind]})
	}
	return all
}

// Sealed reports whether an inspection has found an encrypted batch.
func (c *Checker) Sealed() bool { return len(c.used) > 0 }
