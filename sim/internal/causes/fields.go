package causes

import (
	"math"
	"reflect"
	"strings"

	"github.com/moldau/moldau/broker/kafka"
)

// This file reads the messages of all APIs by the names of their fields, so that a new API or a new
// nested error code needs no code.

// part identifies a partition by its topic's name, ID or both. An index of noIndex means the topic.
type part struct {
	topic string
	id    kafka.UUID
	index int32
}

const noIndex = math.MinInt32

func (p part) same(o part) bool {
	if p.id != (kafka.UUID{}) && o.id != (kafka.UUID{}) {
		return p.id == o.id && p.index == o.index
	}
	return p.topic == o.topic && p.index == o.index
}

// subject is what a part of a message is about.
type subject struct {
	part
	group, member, instance, txn string
}

// learn applies a field that identifies something.
func (s *subject) learn(name string, v reflect.Value) {
	switch name {
	case "Topic", "ResourceName":
		setText(&s.topic, v)
	case "Group", "GroupID", "CoordinatorKey", "Key":
		setText(&s.group, v)
	case "MemberID":
		setText(&s.member, v)
	case "InstanceID":
		setText(&s.instance, v)
	case "TransactionalID", "TransactionID":
		setText(&s.txn, v)
	case "TopicID":
		copy(s.id[:], v.Bytes())
	case "Partition":
		s.index = int32(v.Int())
	}
}

func setText(to *string, v reflect.Value) {
	if v = reflect.Indirect(v); v.Kind() == reflect.String && v.Len() > 0 {
		*to = v.String()
	}
}

// item is a struct in a message.
type item struct {
	subject
	value reflect.Value
}

// field returns the first of the named fields that the item has, or the zero Value.
func (it item) field(names ...string) reflect.Value {
	for i := 0; it.value.IsValid() && i < len(names); i++ {
		if v := it.value.FieldByName(names[i]); v.IsValid() {
			return v
		}
	}
	return reflect.Value{}
}

// number is like field for an integer. It returns -1 if there is none.
func (it item) number(names ...string) int64 {
	if v := it.field(names...); v.CanInt() {
		return v.Int()
	}
	return -1
}

// walker caches the names of the fields of each type.
type walker map[reflect.Type][]string

func (w walker) names(t reflect.Type) []string {
	if w[t] == nil {
		for i := range t.NumField() {
			w[t] = append(w[t], t.Field(i).Name)
		}
	}
	return w[t]
}

// items appends the structs in a value to list, each before those that it contains.
func (w walker) items(list []item, v reflect.Value, about subject) []item {
	switch v = reflect.Indirect(v); {
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Struct:
		for i := range v.Len() {
			list = w.items(list, v.Index(i), about)
		}
	case v.Kind() == reflect.Struct:
		names := w.names(v.Type())
		for i, name := range names {
			about.learn(name, v.Field(i))
		}
		list = append(list, item{about, v})
		for i, name := range names {
			if name != "UnknownTags" {
				list = w.items(list, v.Field(i), about)
			}
		}
	}
	return list
}

// eachError calls visit for each error code of an item, with its message.
func (w walker) eachError(it item, visit func(code kafka.ErrorCode, message string)) {
	for i, name := range w.names(it.value.Type()) {
		if prefix, isCode := strings.CutSuffix(name, "ErrorCode"); isCode && it.value.Field(i).Int() != 0 {
			var message string
			setText(&message, it.field(prefix+"ErrorMessage"))
			visit(kafka.ErrorCode(it.value.Field(i).Int()), message)
		}
	}
}
