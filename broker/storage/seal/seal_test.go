package seal

import (
	"bytes"
	"crypto/sha3"
	"encoding/hex"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/clock/manual"
)

// fixedNonce is an entropy that returns the bytes of a nonce.
type fixedNonce struct{ rest []byte }

func (f *fixedNonce) Read(p []byte) { f.rest = f.rest[copy(p, f.rest):] }

// The vectors are those of https://c2sp.org/XAES-256-GCM.
func TestXAESVectors(t *testing.T) {
	const nonce, plain = "ABCDEFGHIJKLMNOPQRSTUVWX", "XAES-256-GCM"
	for _, v := range []struct {
		key           byte
		context, want string
	}{
		{1, "", "ce546ef63c9cc60765923609b33a9a1974e96e52daf2fcf7075e2271"},
		{3, "c2sp.org/XAES-256-GCM", "986ec1832593df5443a179437fd083bf3fdb41abd740a21f71eb769d"},
	} {
		key := [KeySize]byte(bytes.Repeat([]byte{v.key}, KeySize))
		sealed := NewCipher(key).Seal(nil, []byte(plain), []byte(v.context), &fixedNonce{[]byte(nonce)})
		if got := hex.EncodeToString(sealed[NonceSize:]); got != v.want || string(sealed[:NonceSize]) != nonce {
			t.Errorf("key %d: nonce %q, ciphertext %s, want %s", v.key, sealed[:NonceSize], got, v.want)
		}
	}
}

func TestXAESAccumulatedVector(t *testing.T) {
	random, hash := sha3.NewSHAKE128(), sha3.NewSHAKE128()
	read := func(n int) []byte {
		b := make([]byte, n)
		random.Read(b)
		return b
	}
	for range 10_000 {
		key, nonce := [KeySize]byte(read(KeySize)), read(NonceSize)
		plain := read(int(read(1)[0]))
		context := read(int(read(1)[0]))
		sealed := NewCipher(key).Seal(nil, plain, context, &fixedNonce{nonce})
		if got, ok := NewCipher(key).Open(nil, sealed, context); !ok || !bytes.Equal(got, plain) {
			t.Fatalf("opened %x, %t, want %x", got, ok, plain)
		}
		hash.Write(sealed[NonceSize:])
	}
	sum := make([]byte, 32)
	hash.Read(sum)
	if got := hex.EncodeToString(sum); got != "e6b9edf2df6cec60c8cbd864e2211b597fb69a529160cd040d56c0c210081939" {
		t.Errorf("hash of the ciphertexts is %s", got)
	}
}

func TestSubkeyIsRenewed(t *testing.T) {
	c, entropy := NewCipher([KeySize]byte{}), manual.NewEntropy(1)
	first, second := c.Seal(nil, nil, nil, entropy), c.Seal(nil, nil, nil, entropy)
	c.sealing.Load().uses.Store(subkeyUsesMax)
	third := c.Seal(nil, nil, nil, entropy)
	if !bytes.Equal(first[:halfSize], second[:halfSize]) || bytes.Equal(first, second) || bytes.Equal(first[:halfSize], third[:halfSize]) {
		t.Errorf("nonces %x, %x and %x", first[:NonceSize], second[:NonceSize], third[:NonceSize])
	}
	if _, ok := c.Open(nil, first, nil); !ok {
		t.Error("cannot open a message of the previous subkey")
	}
}

var orders, payments = kafka.TopicPartition{Topic: kafka.UUID{1, 1}}, kafka.TopicPartition{Topic: kafka.UUID{2, 2}}

func keysOf(r *Ring) *Keys {
	k := NewKeys(manual.NewEntropy(7))
	k.Set(View{Active: true, Sealing: r, Opening: []*Ring{r}})
	return k
}

func plainBatch(t testing.TB, codec batch.Codec, value []byte) []byte {
	b := batch.NewBuilder(batch.BuilderOptions{BaseOffset: 40, Compression: batch.Compression{Codec: codec}})
	for range 3 {
		if err := b.Append(batch.NewRecord{Timestamp: 1, Key: []byte("secret key"), Value: value}); err != nil {
			t.Fatal(err)
		}
	}
	raw, err := b.Build(batch.NewCodecs(batch.Limits{}))
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

func mustSeal(t testing.TB, k *Keys, plain []byte, id kafka.TopicPartition) []byte {
	sealed, err := k.Seal(nil, plain, id, nil)
	if err != nil {
		t.Fatal(err)
	}
	return sealed
}

func TestBatchRoundTrip(t *testing.T) {
	k := keysOf(NewRing(manual.NewEntropy(1)))
	for codec := batch.CodecNone; codec <= batch.CodecZstd; codec++ {
		plain := plainBatch(t, codec, []byte("secret value"))
		batch.Extend(plain, 99) // as the cleaner does
		sealed := mustSeal(t, k, plain, orders)
		h, _, _, err := batch.Next(sealed)
		if err != nil || batch.CheckCRC(sealed) != nil || !h.IsSealed() || len(sealed) != len(plain)+49 || bytes.Contains(sealed, []byte("secret")) {
			t.Fatalf("%s: sealed batch %q: %v", codec, sealed, err)
		}
		if _, end, err := batch.SealedPrefix(h, sealed); err != nil || end != 43 {
			t.Errorf("%s: records end at %d, want 43: %v", codec, end, err)
		}
		if _, err := batch.NewCodecs(batch.Limits{}).Body(h, sealed); !errors.Is(err, batch.ErrSealed) {
			t.Errorf("%s: Body returned %v", codec, err)
		}
		if _, err := batch.Validate(nil, sealed, batch.Policy{ProduceVersion: 9, MaxMessageBytes: 1 << 20}, 1); err == nil {
			t.Errorf("%s: a client can produce a sealed batch", codec)
		}
		batch.SetBaseOffset(sealed, 7)
		batch.SetBaseOffset(plain, 7)
		if got, err := k.Open(nil, sealed, orders); err != nil || !bytes.Equal(got, plain) {
			t.Errorf("%s: opened %q, want %q: %v", codec, got, plain, err)
		}
	}
}

func TestKeyErrorsAndCorruptionAreDistinct(t *testing.T) {
	k := keysOf(NewRing(manual.NewEntropy(1)))
	other := keysOf(NewRing(manual.NewEntropy(2)))
	sealed := mustSeal(t, k, plainBatch(t, batch.CodecNone, nil), orders)
	blob, _ := k.SealBlob([]byte("secret"))
	open := func(k *Keys, id kafka.TopicPartition) error { _, err := k.Open(nil, sealed, id); return err }
	openBlob := func(k *Keys) error { _, err := k.OpenBlob(blob); return err }
	for i, err := range []error{
		open(nil, orders), open(other, orders), open(k, payments), open(k, kafka.TopicPartition{Topic: orders.Topic, Partition: 1}), openBlob(nil), openBlob(other),
	} {
		if !errors.Is(err, ErrKey) || errors.Is(err, batch.ErrCorrupt) {
			t.Errorf("case %d: %v", i, err)
		}
	}
	for i := batch.HeaderSize - 38; i < len(sealed); i++ { // all bytes after the attributes
		sealed[i] ^= 1
		if err := open(k, orders); !errors.Is(err, batch.ErrCorrupt) {
			t.Errorf("batch with byte %d flipped: %v", i, err)
		}
		sealed[i] ^= 1
	}
	for i := BlobMagicSize; i < len(blob); i++ {
		blob[i] ^= 1
		if err := openBlob(k); !errors.Is(err, ErrCorrupt) {
			t.Errorf("blob with byte %d flipped: %v", i, err)
		}
		blob[i] ^= 1
	}
	k.Set(View{Active: true})
	if _, err := k.Seal(nil, plainBatch(t, batch.CodecNone, nil), orders, nil); !errors.Is(err, ErrKey) {
		t.Errorf("sealing without a ring: %v", err)
	}
}

func TestRotationKeepsAndRetainDropsKeys(t *testing.T) {
	entropy, plain := manual.NewEntropy(1), plainBatch(t, batch.CodecNone, nil)
	ring := NewRing(entropy)
	var kept, dropped [][]byte
	for _, change := range []func(*Ring){
		func(r *Ring) { r.AddSecret(entropy) }, func(r *Ring) { r.Rotate(orders.Topic, entropy) }, func(r *Ring) { r.RotateAll(entropy) },
	} {
		kept, dropped = append(kept, mustSeal(t, keysOf(ring), plain, orders)), append(dropped, mustSeal(t, keysOf(ring), plain, payments))
		ring = ring.Clone()
		change(ring)
		last := kept[len(kept)-1]
		if h, _ := batch.ParseHeader(last); !keysOf(ring).Outdated(&h, last, orders.Topic) {
			t.Errorf("change %d did not replace the topic's key", len(kept))
		}
	}
	ring.Retain([]kafka.UUID{orders.Topic})
	ring, err := DecodeRing(ring.Encode())
	if err != nil {
		t.Fatal(err)
	}
	for i := range kept {
		if _, err := keysOf(ring).Open(nil, kept[i], orders); err != nil {
			t.Errorf("retained batch %d: %v", i, err)
		}
		if _, err := keysOf(ring).Open(nil, dropped[i], payments); !errors.Is(err, ErrKey) {
			t.Errorf("dropped batch %d: %v", i, err)
		}
	}
	if _, err := DecodeRing(slices.Clip(ring.Encode()[:30])); err == nil {
		t.Error("decoded a truncated ring")
	}
}

func BenchmarkBatch(b *testing.B) {
	k, plain := keysOf(NewRing(manual.NewEntropy(1))), plainBatch(b, batch.CodecNone, make([]byte, 5400))
	sealed, out := mustSeal(b, k, plain, orders), make([]byte, 0, 2*len(plain))
	b.Run("seal", func(b *testing.B) {
		for b.SetBytes(int64(len(plain))); b.Loop(); {
			k.Seal(out, plain, orders, nil)
		}
	})
	b.Run("open", func(b *testing.B) {
		for b.SetBytes(int64(len(plain))); b.Loop(); {
			k.Open(out, sealed, orders)
		}
	})
}

func TestIdleBuffersAreFreed(t *testing.T) {
	k := NewKeys(nil)
	k.Return(k.Borrow(1 << 20))
	for i, want := range []int64{1 << 20, 0} {
		k.Trim(clock.Mono(0).Add(time.Duration(i+1) * buffer.TrimEvery))
		if _, got := k.buffers.Size(); got < want || got > 2*want {
			t.Errorf("%d bytes are kept after %d calls, want about %d", got, i+1, want)
		}
	}
}
