package reuse

import "testing"

func TestEmptiedPinsNoMemory(t *testing.T) {
	list := Emptied([]*int{new(1), new(2)})
	if len(list) != 0 || cap(list) != 2 || list[:2][1] != nil {
		t.Errorf("got %v with a length of %d", list[:cap(list)], len(list))
	}
	if large := Emptied(make([]byte, 1, lenMax+1)); large != nil {
		t.Errorf("got a capacity of %d", cap(large))
	}
}
