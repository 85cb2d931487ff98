// A compare-and-swap checks under a lock, and writes under that lock again.
package main

import (
	"sync"
	"sync/atomic"
)

func round(isFixed bool) {
	var lock sync.Mutex
	var swaps atomic.Int32
	value := 0
	twice(func(number int) {
		lock.Lock()
		isExpected := value == 0
		if !isFixed {
			lock.Unlock()
			lock.Lock()
		}
		if isExpected {
			value = number
			swaps.Add(1)
		}
		lock.Unlock()
	})
	if swaps.Load() != 1 {
		panic("two swaps succeed")
	}
}
