package cuts

import "fmt"

// The bugs of the Deletion model.
const (
	CommitUnfenced    Bug = "a cut is committed although it does not continue the newest cut"
	DeletePending     Bug = "an object is deleted although its sequence number is above the bound"
	DeleteByNewestCut Bug = "the newest cut decides which objects are deleted"
)

// objectsMax is the number of objects that the coordinators upload.
const objectsMax = 4

// commit is a cut in the metadata.
type commit struct {
	sequence uint8
	objects  uint8 // a bit mask
}

// deletionState is a state of the Deletion model.
type deletionState struct {
	bug       Bug
	sequences [objectsMax]uint8 // of each object; 0 until it is uploaded
	stored    uint8
	doomed    uint8 // objects whose Delete is in flight

	commits        [objectsMax + 1]commit
	newest, oldest uint8     // indexes of commits
	drafts         [2]commit // of the two coordinators
}

// Deletion explores two coordinators that run concurrently, and deletions that take effect late.
func Deletion(bug Bug) Result { return search(deletionState{bug: bug}) }

func (s deletionState) steps(next func(string, deletionState)) {
	base := s.commits[s.newest]
	for c, draft := range s.drafts {
		n := s
		n.drafts[c] = commit{}
		switch {
		case draft.sequence == 0:
			s.uploadSteps(c, next)
		case draft.sequence == base.sequence+1 || s.bug == CommitUnfenced:
			n.newest++
			n.commits[n.newest] = commit{base.sequence + 1, draft.objects}
			next("commit", n)
		default:
			next("the commit is rejected", n)
		}
	}
	if n := s; s.oldest < s.newest {
		n.oldest++
		next("a cut expires", n)
	}
	bound := s.commits[s.oldest]
	if s.bug == DeleteByNewestCut {
		bound = base
	}
	for i, sequence := range s.sequences {
		n, bit := s, uint8(1)<<i
		switch {
		case s.doomed&bit != 0:
			n.stored, n.doomed = s.stored&^bit, s.doomed&^bit
			next("a deletion takes effect", n)
		case s.stored&bit != 0 && bound.objects&bit == 0 && (sequence <= bound.sequence || s.bug == DeletePending):
			n.doomed |= bit
			next("delete an object", n)
		}
	}
}

// uploadSteps lets a coordinator upload an object that extends or replaces the newest cut's.
func (s deletionState) uploadSteps(coordinator int, next func(string, deletionState)) {
	base := s.commits[s.newest]
	for i, sequence := range s.sequences {
		if sequence != 0 {
			continue
		}
		s.sequences[i], s.stored = base.sequence+1, s.stored|1<<i
		s.drafts[coordinator] = commit{base.sequence + 1, base.objects | 1<<i}
		next("upload an increment", s)
		s.drafts[coordinator].objects = 1 << i
		next("upload a full copy", s)
		return
	}
}

func (s deletionState) check() (bool, string) {
	for _, c := range s.commits[s.oldest : s.newest+1] {
		if c.objects&^s.stored != 0 {
			return true, fmt.Sprintf("the kept cut %d has lost an object", c.sequence)
		}
	}
	return s.newest > 0, ""
}
