// An append to a log reads the log's length just before it takes the lock.
package main

import "sync"

func round(isFixed bool) {
	var lock sync.Mutex
	var offsets []int
	twice(func(int) {
		offset := 0
		if !isFixed {
			offset = len(offsets)
		}
		lock.Lock()
		if isFixed {
			offset = len(offsets)
		}
		offsets = append(offsets, offset)
		lock.Unlock()
	})
	if offsets[0] == offsets[1] {
		panic("two entries have one offset")
	}
}
