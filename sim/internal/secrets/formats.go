package secrets

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"encoding/json"
	"hash/crc32"
	"slices"
)

// Sizes and positions in sealed data.
const (
	nonceLen, tagLen = 24, 16
	// A batch: the header, a prefix of five bytes, the key id and the nonce.
	batchCRCAt, batchAttributesAt, batchCodecAt, batchCountAt, batchHeaderLen = 17, 21, 22, 57, 61
	batchKeyAt                                                                = batchHeaderLen + 5
	sealedCodec, controlBit                                                   = 7, 0x20
	// A segment of the Raft log, and the body of an entry.
	raftHeaderLen, raftPrefixLen, raftKindAt, raftFixedLen = 24, 8, 32, 37
	blobMagic                                              = "MOLDSEAL"
)

// topicID is a topic's id. metadataID is the id whose keys seal the metadata.
type topicID = [16]byte

func metadataID() topicID { return topicID{15: 1} }

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// decrypt opens a nonce, ciphertext and tag with XAES-256-GCM.
func decrypt(key, sealed, context []byte) ([]byte, bool) {
	block, err := aes.NewCipher(key)
	if err != nil || len(sealed) < nonceLen+tagLen {
		return nil, false
	}
	k1 := make([]byte, aes.BlockSize)
	block.Encrypt(k1, k1)
	high, low := binary.BigEndian.Uint64(k1), binary.BigEndian.Uint64(k1[8:])
	binary.BigEndian.PutUint64(k1, high<<1|low>>63)
	binary.BigEndian.PutUint64(k1[8:], low<<1^high>>63*0x87)
	var subkey []byte
	for _, counter := range []byte{1, 2} {
		m := append([]byte{0, counter, 'X', 0}, sealed[:nonceLen/2]...)
		subtle.XORBytes(m, m, k1)
		block.Encrypt(m, m)
		subkey = append(subkey, m...)
	}
	block, _ = aes.NewCipher(subkey) // the size is valid
	gcm, _ := cipher.NewGCM(block)
	plain, err := gcm.Open(nil, sealed[nonceLen/2:nonceLen], sealed[nonceLen:], context)
	return plain, err == nil
}

// ring is a decrypted key ring.
type ring struct {
	Version   int64
	Key, Body []byte
	Master    string
	Shredded  []struct {
		ID      string
		Masters int
	}
	secrets map[uint32][]byte
	pinned  map[topicID]map[uint32][]byte
	all     [][]byte // the stored keys
}

// openRing decrypts the contents of a ring file. It returns nil if they are not a complete ring.
func openRing(file []byte) *ring {
	r := &ring{pinned: map[topicID]map[uint32][]byte{}}
	_, text, _ := bytes.Cut(file, []byte("\n"))
	if json.Unmarshal(text, r) != nil {
		return nil
	}
	body, ok := decrypt(mask(r.Key, r.Master), r.Body, []byte("moldau key ring"))
	if !ok {
		return nil
	}
	r.secrets, body = r.readKeys(body[4:])
	for len(body) > 0 {
		topic := topicID(body)
		r.pinned[topic], body = r.readKeys(body[len(topic):])
	}
	return r
}

func (r *ring) readKeys(b []byte) (keys map[uint32][]byte, rest []byte) {
	keys, rest = map[uint32][]byte{}, b[4:]
	for range binary.BigEndian.Uint32(b) {
		keys[binary.BigEndian.Uint32(rest)], r.all = rest[4:36], append(r.all, rest[4:36])
		rest = rest[36:]
	}
	return keys, rest
}

// key returns a topic's key, or nil.
func (r *ring) key(topic topicID, id uint32) []byte {
	if r == nil {
		return nil
	}
	if secret := r.secrets[id]; secret != nil && r.pinned[topic][id] == nil {
		key, _ := hkdf.Expand(sha256.New, secret, "moldau topic key "+string(topic[:]), len(secret)) // the size is valid
		return key
	}
	return r.pinned[topic][id]
}

// eachBatch calls take for each batch of a segment, until a batch is torn or take returns false.
func eachBatch(raw []byte, take func(b []byte) bool) {
	for len(raw) >= batchHeaderLen {
		size := int(binary.BigEndian.Uint32(raw[8:])) + 12
		if size < batchHeaderLen || size > len(raw) || checksum(raw[batchAttributesAt:size]) != binary.BigEndian.Uint32(raw[batchCRCAt:]) || !take(raw[:size]) {
			return
		}
		raw = raw[size:]
	}
}

func isSealed(b []byte) bool { return b[batchCodecAt]&7 == sealedCodec }

func hasRecords(b []byte) bool {
	return b[batchCodecAt]&controlBit == 0 && binary.BigEndian.Uint32(b[batchCountAt:]) > 0
}

// openBatch returns the plain form of a sealed batch, or nil if the ring cannot open it.
func (r *ring) openBatch(b []byte, topic topicID, partition int32) []byte {
	context := append(binary.BigEndian.AppendUint32(topic[:], uint32(partition)), b[batchHeaderLen:batchKeyAt]...)
	records, ok := decrypt(r.key(topic, binary.BigEndian.Uint32(b[batchKeyAt:])), b[batchKeyAt+4:], context)
	if !ok {
		return nil
	}
	plain := slices.Concat(b[:batchHeaderLen], records)
	plain[batchCodecAt] = b[batchCodecAt]&^7 | b[batchHeaderLen]
	binary.BigEndian.PutUint32(plain[8:], uint32(len(plain)-12))
	binary.BigEndian.PutUint32(plain[batchCRCAt:], checksum(plain[batchAttributesAt:]))
	return plain
}

// eachEntry calls take with the fixed fields and the data of each entry of a Raft segment, until an
// entry is torn or take returns false.
func eachEntry(raw []byte, take func(fixed, data []byte) bool) {
	for raw = raw[min(raftHeaderLen, len(raw)):]; len(raw) >= raftPrefixLen+raftFixedLen; {
		size := int(binary.BigEndian.Uint32(raw)) + raftPrefixLen
		if size < raftPrefixLen+raftFixedLen || size > len(raw) || checksum(raw[raftPrefixLen:size]) != binary.BigEndian.Uint32(raw[4:]) {
			return
		}
		if !take(raw[raftPrefixLen:raftPrefixLen+raftFixedLen], raw[raftPrefixLen+raftFixedLen:size]) {
			return
		}
		raw = raw[size:]
	}
}

func isBlob(data []byte) bool { return bytes.HasPrefix(data, []byte(blobMagic)) }

// openBlob returns the plaintext of sealed metadata.
func (r *ring) openBlob(blob []byte) ([]byte, bool) {
	sealed := blob[len(blobMagic) : len(blob)-crc32.Size]
	return decrypt(r.key(metadataID(), binary.BigEndian.Uint32(sealed)), sealed[4:], []byte(blobMagic))
}
