package validation

import (
	"slices"

	"github.com/moldau/moldau/broker/storage/batch"
)

const (
	// slotsMax is the number of slots that the payload checks of all topics share.
	slotsMax = 8
	// bodyBytesMax is the memory for the decompressed batches whose payloads are being checked.
	bodyBytesMax = 64 << 20

	// The steps that one payload may take, regardless of its batch. A step takes about ten nanoseconds.
	// A few bytes can need many steps, as for a long oneOf.
	workBase    = 1 << 24
	workPerByte = 512
	workMax     = 1 << 28
	// batchWorkMax is more CPU time than a producer waits for a response by default.
	batchWorkMax int64 = 1 << 32
)

// A turn is a number of slots, and the steps that one payload may take in them. The memory of a check is
// proportional to its steps, so a payload that needs more steps starts again in a larger turn.
type turn struct {
	slots int64
	steps int
}

// turns returns the sizes of turns. Only one of the last size runs at a time.
func turns() [3]turn {
	return [...]turn{{1, 1 << 20}, {2, 1 << 22}, {slotsMax, workMax}}
}

// reinspect inspects a batch again, including its payloads.
func (c *Check) reinspect(b *Submission) {
	if !c.Policy.Payload {
		b.Unpack(b.Data, func(body []byte) { c.inspect(body, nil) })
		return
	}
	body := b.Data[batch.HeaderSize:]
	if b.Compressed { // a copy, because all topics need the decompressors
		defer c.s.bodies.Take(c.topic.id, int64(c.bodyBytes))()
		b.Unpack(b.Data, func(unpacked []byte) { body = slices.Clone(unpacked) })
	}
	p := payloads{check: c, workLeft: batchWorkMax}
	defer p.endTurn()
	c.inspect(body, &p)
}

// payloads runs the payload checks of one batch in turns. A costly batch therefore delays another topic by
// one payload, and not by all of them.
type payloads struct {
	check     *Check
	workLeft  int64
	turnSteps int    // the steps that the current turn has taken
	give      func() // ends the current turn; nil between turns
}

// validate checks a payload. checked is false if the broker is stopping.
func (p *payloads) validate(validate func([]byte, *int) error, payload []byte) (checked bool, err error) {
	limit := int(min(workBase+workPerByte*int64(len(payload)), workMax, max(p.workLeft, 0)))
	for _, t := range turns() {
		if p.give == nil && !p.beginTurn(t) {
			return false, nil
		}
		allowed := min(t.steps, limit)
		work := allowed
		err = validate(payload, &work)
		p.workLeft -= int64(allowed - work)
		p.turnSteps += allowed - work
		if t.slots > 1 || p.turnSteps >= t.steps {
			p.endTurn()
		}
		if work >= 0 || allowed == limit {
			break
		}
	}
	return true, err
}

func (p *payloads) beginTurn(t turn) bool {
	s := p.check.s
	if s.ctx.Err() != nil {
		return false
	}
	p.give = s.slots.Take(p.check.topic.id, t.slots)
	return true
}

func (p *payloads) endTurn() {
	if p.give != nil {
		p.give()
	}
	p.give = nil
	p.turnSteps = 0
}
