package records

import (
	"context"
	"errors"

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

var errNoRoom = errors.New("the memory budget has no room for the records yet")

// room is the memory of one fetch: a claim, and an overdraft for the error of the claim.
type room struct {
	claimed int
	account *budget.Account
	covered int
	lacking int // the largest amount that was denied
}

// cover grows the room to a size without waiting. It keeps failing after a failure. A nil room has no limit.
func (r *room) cover(bytes int) error {
	if r == nil {
		return nil
	}
	if r.lacking > 0 || (bytes > max(r.claimed, r.covered) && !r.account.Overdraw(bytes-r.claimed)) {
		r.lacking = max(r.lacking, bytes)
		return errNoRoom
	}
	r.covered = max(r.covered, bytes)
	return nil
}

// fetchCharged waits until the budget has room, and then fetches from the start of a range. The records stay
// charged to the account, which must be empty before the call.
// If they need more than the budget has, it waits for that and fetches again.
func (s *search) fetchCharged(ctx context.Context, part Range, limit int, account *budget.Account) (fetched, error) {
	s.mu.Lock()
	bytesMax, memory := s.last.next(s.Memory)
	s.mu.Unlock()
	for {
		room := &room{claimed: memory, account: account}
		got, err := s.fetchWithin(ctx, part, part.From, min(bytesMax, limit), room)
		if errors.Is(err, errNoRoom) {
			memory = max(room.lacking, 2*memory) // the response may have further batches
			continue
		}
		if got.bytes > 0 {
			s.mu.Lock()
			s.last = piece{got.bytes, got.memory}
			s.mu.Unlock()
		}
		return got, err
	}
}

func (s *search) fetchWithin(ctx context.Context, part Range, at int64, bytesMax int, room *room) (fetched, error) {
	claim := s.Memory.Claim(room.claimed, budget.Urgent)
	defer claim.Release()
	select {
	case <-claim.Granted():
	case <-ctx.Done():
		return fetched{}, ctx.Err()
	}
	got, err := s.fetchMatching(ctx, part, at, bytesMax, room)
	room.account.Exceeds(got.memory)
	return got, err
}
