package replay

import (
	"math"
	"slices"
	"strconv"
	"time"
)

// A run that panics cannot write its Record at the end. Every run therefore also writes a journal:
// the Record at the start of the clients, and then each change of a round. The lines are JSON, but
// they are formatted here because the encoder takes locks.

// unfinished is the End of a round in the journal while the round is in progress.
const unfinished = time.Duration(math.MaxInt64)

// Start writes the first line of the journal.
func (s *Schedule) Start(r Record) {
	b := strconv.AppendInt([]byte(`{"record":{"began":`), int64(r.Began), 10)
	b = strconv.AppendInt(append(b, `,"nodes":`...), int64(r.Nodes), 10)
	b = append(b, `,"clients":[`...)
	for i, client := range r.Clients {
		if i > 0 {
			b = append(b, ',')
		}
		b = strconv.AppendQuote(b, client)
	}
	s.write(append(b, "]}}\n"...))
}

// journal writes the track's latest round.
func (t *Track) journal() {
	r := t.played[len(t.played)-1]
	if t.playing {
		r.End = unfinished
	}
	b := strconv.AppendQuote([]byte(`{"round":{"track":`), r.Track)
	b = strconv.AppendInt(append(b, `,"at":`...), int64(r.At), 10)
	b = strconv.AppendInt(append(b, `,"end":`...), int64(r.End), 10)
	b = strconv.AppendUint(append(b, `,"draws":`...), r.Draws, 10)
	b = strconv.AppendQuote(append(b, `,"node":`...), r.Node)
	t.schedule.write(append(b, "}}\n"...))
}

func (s *Schedule) write(line []byte) {
	if s.Journal != nil {
		_, _ = s.Journal.Write(line) // the history goes to the same file, and reports the error
	}
}

// Apply adds a round of the journal, or replaces its earlier state.
func (r *Record) Apply(round Round) {
	for i, earlier := range slices.Backward(r.Rounds) {
		if earlier.Track == round.Track && earlier.At == round.At && earlier.End == unfinished {
			r.Rounds[i] = round
			return
		}
	}
	r.Rounds = append(r.Rounds, round)
}

// Finish ends the rounds that were in progress at the end of the output. That time is relative to
// the start of the history.
func (r *Record) Finish(end time.Duration) {
	for i := range r.Rounds {
		if round := &r.Rounds[i]; round.End == unfinished {
			round.End = max(round.At, end-r.Began)
		}
	}
	sortRounds(r.Rounds)
}
