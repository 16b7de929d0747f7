package bound

// Integer is the type of a bound or a counter.
type Integer interface {
	~int | ~int16 | ~int32 | ~int64 | ~uint32 | ~uint64
}

// Chooser chooses the values of a run. Each method is called once for each name, and returns false
// to keep the production value.
type Chooser interface {
	Bound(name string, least, most int64) (int64, bool)
	Counter(name string, edges []int64) (int64, bool)
}
