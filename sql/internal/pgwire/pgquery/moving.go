package pgquery

import "github.com/moldau/moldau/sql/internal/pgwire/pgfunc"

// moving computes an aggregate over the frames of a partition. It splits the frame at middle. The rows
// before middle have one state for each possible start, so the start can move without reading a row.
// An aggregate that cannot merge states reads the whole frame whenever the start moves.
type moving struct {
	machine   *machine
	aggregate *aggregate
	partition *partition

	start, middle, end int
	front              []pgfunc.Accumulator // front[n] holds the n+1 rows before middle
	back               *aggregation         // the rows from middle to end
	result             any
}

// at returns the result for a row.
func (w *moving) at(i int) any {
	from, to := w.partition.frame(i)
	if w.back != nil && from == w.start && to == w.end {
		return w.result
	}
	if w.back == nil || from < w.start || from > w.middle || to < w.end {
		w.restart(from, to)
	}
	for w.start = from; w.end < to; w.end++ {
		w.add(w.back, w.end)
	}
	if from == w.middle {
		w.result = w.back.result()
		return w.result
	}
	total := w.aggregate.Start(w.aggregate.Call).(pgfunc.Merger)
	total.Merge(w.front[w.middle-1-from])
	total.Merge(w.back.state)
	w.result = total.Result()
	return w.result
}

func (w *moving) restart(from, to int) {
	w.front, w.back, w.middle, w.end = w.front[:0], w.aggregate.start(w.partition.held), from, from
	if _, merges := w.back.state.(pgfunc.Merger); !merges || from == 0 { // most frames keep their start at 0
		return
	}
	w.middle, w.end = to, to
	for i := to - 1; i >= from; i-- {
		rest := w.aggregate.start(w.partition.held)
		w.add(rest, i)
		if n := len(w.front); n > 0 {
			rest.state.(pgfunc.Merger).Merge(w.front[n-1])
		}
		w.front = append(w.front, rest.state)
	}
}

func (w *moving) add(to *aggregation, i int) {
	w.machine.step()
	to.add(w.partition.rows[i].frame)
}
