package journal

import (
	"bytes"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
)

// FuzzStampedCommit checks that a commit of several pages is read back, and that no damaged byte yields another body.
func FuzzStampedCommit(f *testing.F) {
	f.Add([]byte("items"), uint16(2000), uint16(PageBytes+stampLen), byte(1))
	f.Fuzz(func(t *testing.T, piece []byte, repeats, at uint16, damage byte) {
		const pages, generation, sequence = 8, 3, 20
		body := bytes.Repeat(piece, min(int(repeats), (pages-1)*pagePayloadLen/max(1, len(piece))))
		block := make([]byte, pages*PageBytes)
		Blank(block, 0, generation)
		var b Builder
		b.Begin(block, generation, sequence, 0)
		b.List(kafka.TopicPartition{})
		b.Items(body)
		b.Finish()
		r, err := ReadBlock(block, 0)
		if err != nil || r.Broken || len(r.Commits) != 1 || !bytes.Equal(r.Commits[0].Body, body) {
			t.Fatalf("a body of %d bytes was not read back: %v", len(body), err)
		}
		_ = ParseBody(body, r.Commits[0].Ids, sequence, func(Item) {}) // must not panic

		block[int(at)%len(block)] ^= damage
		r, _ = ReadBlock(block, 0) // a damaged version is an error
		for _, c := range r.Commits {
			if c.Body != nil && !bytes.Equal(c.Body, body) {
				t.Fatalf("damage at position %d changed the body", at)
			}
		}
	})
}
