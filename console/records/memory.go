package records

import (
	"context"

	"github.com/moldau/moldau/internal/base/budget"
)

const (
	// pieceBytes is the memory with which a search plans for the records of one fetch.
	pieceBytes = 4 << 20
	// firstParts is the part of the budget that a search claims for a fetch while it knows nothing about the records.
	firstParts = 16
)

// piece describes the last fetch of a search. It predicts the next one.
type piece struct{ fetched, memory int }

// next returns the limit for the next fetch, and its expected memory. One batch can exceed the limit.
func (p piece) next(b *budget.Budget) (bytesMax, memory int) {
	if p.fetched == 0 {
		return firstBytes, b.Total() / firstParts
	}
	expansion := float64(p.memory) / float64(p.fetched)
	bytesMax = int(max(1, min(fetchBytes, pieceBytes/expansion)))
	return bytesMax, max(p.memory, int(expansion*float64(bytesMax)))
}

// fetchCharged waits until the budget has room, and then fetches. The records stay charged to the account, which
// must be empty before the call.
func (s *search) fetchCharged(ctx context.Context, part Range, at int64, account *budget.Account) (fetched, error) {
	s.mu.Lock()
	bytesMax, memory := s.last.next(s.Memory)
	s.mu.Unlock()
	claim := s.Memory.Claim(memory, budget.Urgent)
	defer claim.Release()
	select {
	case <-claim.Granted():
	case <-ctx.Done():
		return fetched{}, ctx.Err()
	}
	got, err := s.fetchMatching(ctx, part, at, bytesMax)
	account.Exceeds(got.memory)
	if got.bytes > 0 {
		s.mu.Lock()
		s.last = piece{got.bytes, got.memory}
		s.mu.Unlock()
	}
	return got, err
}
