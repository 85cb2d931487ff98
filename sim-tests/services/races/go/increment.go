// Two goroutines update a total without a lock: a data race without any atomic instruction.
package main

import "sync"

func round(isFixed bool) {
	var lock sync.Mutex
	total := 1
	twice(func(number int) {
		if isFixed {
			lock.Lock()
			defer lock.Unlock()
		}
		total = total * 3 % 1000
	})
	if total != 9 {
		panic("an update is lost")
	}
}
