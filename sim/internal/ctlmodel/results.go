package ctlmodel

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// causes lists the errors that apply to a request or to one of its items.
type causes []kafka.ErrorCode

func when(applies bool, code kafka.ErrorCode) causes { return causes(nil).or(applies, code) }

func (c causes) or(applies bool, code kafka.ErrorCode) causes {
	if applies {
		return append(c, code)
	}
	return c
}

// accepts checks an error code against the causes, and reports whether it means success.
func (c causes) accepts(what any, code int16) bool {
	if got := kafka.ErrorCode(code); len(c) == 0 && code != 0 || len(c) > 0 && !slices.Contains(c, got) {
		failf("the result for %v is %s, but the errors that apply are %v", what, got.Name(), c)
	}
	return code == 0
}

// result is the error code of one item in a response.
type result struct {
	item string
	code int16
}

// identifiers lists the fields of responses that name an item.
var identifiers = []string{"Topic", "ResourceName", "User", "Feature", "Type", "Name", "Partition"}

// resultsOf returns the top-level error code of a response, and the results of its items. The name
// of an item consists of its identifiers and those of the structures around it.
func resultsOf(reply kmsg.Response) (top int16, results []result) {
	v := reflect.ValueOf(reply).Elem()
	if f := v.FieldByName("ErrorCode"); f.IsValid() {
		top = int16(f.Int())
	}
	return top, resultsIn(v, "")
}

func resultsIn(parent reflect.Value, prefix string) (results []result) {
	for i := range parent.NumField() {
		list := parent.Field(i)
		if list.Kind() != reflect.Slice || list.Type().Elem().Kind() != reflect.Struct {
			continue
		}
		for j := range list.Len() {
			item := list.Index(j)
			if code := item.FieldByName("ErrorCode"); code.IsValid() {
				results = append(results, result{prefix + nameOf(item), int16(code.Int())})
			} else {
				results = append(results, resultsIn(item, prefix+nameOf(item))...)
			}
		}
	}
	return results
}

func nameOf(item reflect.Value) (name string) {
	for i := range item.NumField() {
		switch field, f := item.Type().Field(i).Name, reflect.Indirect(item.Field(i)); {
		case field == "Entity":
			for j := range f.Len() {
				name += nameOf(f.Index(j))
			}
		case f.IsValid() && slices.Contains(identifiers, field):
			name += fmt.Sprint(f.Interface())
		}
	}
	return name
}

// rejected checks the errors that apply to a whole request, and reports whether there is one. The
// error is in the top-level field if the response has one, and otherwise in each item.
func (w *world) rejected(req kmsg.Request, reply kmsg.Response, items []string, c causes) bool {
	if reply == nil || reply.GetVersion() != req.GetVersion() {
		failf("the response to %T is %+v", req, reply)
	}
	hasTop := reflect.ValueOf(reply).Elem().FieldByName("ErrorCode").IsValid() && (req.Key() != int16(kmsg.ElectLeaders) || req.GetVersion() > 0)
	if top, _ := resultsOf(reply); hasTop {
		return !c.accepts(kmsg.NameForKey(req.Key()), top)
	}
	if len(c) > 0 {
		for i, code := range codes(reply, items) {
			c.accepts(items[i], code)
		}
	}
	return len(c) > 0
}

// request sends a request, and returns nil if an error applies to all of it.
func (w *world) request(req kmsg.Request, c causes, items ...string) kmsg.Response {
	reply := w.send(req, items...)
	if w.rejected(req, reply, items, c) {
		w.wroteNothing(true)
		return nil
	}
	return reply
}

// wroteNothing checks that the last decision has no records, if the condition holds.
func (w *world) wroteNothing(condition bool) {
	if condition && len(w.last().records) > 0 {
		failf("a request without an effect wrote records")
	}
}

// codes checks that a response has one result for each item, in order, and returns the error codes.
func codes(reply kmsg.Response, items []string) (list []int16) {
	_, results := resultsOf(reply)
	if !slices.EqualFunc(results, items, func(r result, item string) bool { return r.item == item }) {
		failf("%T has the results %v for the items %q", reply, results[:min(len(results), 20)], items[:min(len(items), 20)])
	}
	for _, r := range results {
		list = append(list, r.code)
	}
	return list
}

// names returns the name of each item of a request.
func names[T any](items []T, name func(T) string) (list []string) {
	for _, item := range items {
		list = append(list, name(item))
	}
	return list
}

// distinct returns the first occurrence of each name.
func distinct(list []string) (first []string) {
	for _, name := range list {
		if !slices.Contains(first, name) {
			first = append(first, name)
		}
	}
	return first
}
