package s3

import (
	"context"
	"slices"

	"github.com/moldau/moldau/connect/internal/concurrent"
)

// span holds the objects for consecutive records of a partition. They accept no more records.
type span struct {
	objects []*object
	next    int64 // the offset after the records
}

// seal ends the open objects of a partition.
func (p *partitionState) seal() {
	if p.records == 0 {
		return
	}
	g := span{next: p.next}
	for _, directory := range p.order {
		g.objects = append(g.objects, p.objects[directory])
	}
	clear(p.objects)
	p.sealed, p.order, p.records = append(p.sealed, g), nil, 0
}

// unstored returns the sealed objects that are not complete.
func (p *partitionState) unstored() (objects []*object) {
	for _, g := range p.sealed {
		for _, o := range g.objects {
			if o.state != objectStored {
				objects = append(objects, o)
			}
		}
	}
	return objects
}

// hasBacklog reports whether the sealed objects of a partition fill its requests, or take the memory of a part.
func (s *sink) hasBacklog(p *partitionState) bool {
	count, size := 0, int64(0)
	for _, g := range p.sealed {
		for _, o := range g.objects {
			count, size = count+1, size+int64(o.buffer.Len())
		}
	}
	return count >= requestsMax || size >= s.partSize
}

// store completes the sealed objects of a partition at the same time. The safe offset and the receipt pass an object
// only when all earlier objects are stored.
func (s *sink) store(ctx context.Context, p *partitionState) error {
	if len(p.sealed) == 0 {
		return nil
	}
	// A task that has lost the partition could replace the new owner's object with a shorter object.
	if s.ConfirmAssignment != nil {
		err := s.ConfirmAssignment(ctx)
		if err != nil {
			return err
		}
	}
	objects := p.unstored()
	errs := concurrent.Each(len(objects), requestsMax, func(i int) error {
		err := objects[i].end(ctx)
		if err == nil {
			objects[i].state = objectStored
		}
		return err
	})
	isMissing := func(o *object) bool { return o.state != objectStored }
	for len(p.sealed) > 0 && !slices.ContainsFunc(p.sealed[0].objects, isMissing) {
		for _, o := range p.sealed[0].objects {
			s.markCompleted(p.from, o.name)
		}
		p.safe = p.sealed[0].next
		p.sealed = slices.Delete(p.sealed, 0, 1)
	}
	return concurrent.Worst(errs)
}
