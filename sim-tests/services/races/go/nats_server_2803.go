// Deadlock through a recursive read lock in the NATS server.
//
// Authentication holds an account's read lock while it builds a log line, and one value in that
// line comes from a method that takes the same read lock. A writer that arrives between the two
// acquisitions waits for the first and blocks the second, so neither goroutine continues. The fix
// reads the value through a method that expects the lock to be held already.
//
// Report: https://github.com/nats-io/nats-server/pull/2803
package main

import (
	"fmt"
	"sync"
)

type account struct {
	lock   sync.RWMutex
	name   string
	routes []string
}

func (a *account) isMapped() bool {
	a.lock.RLock()
	isMapped := a.isMappedUnderLock()
	a.lock.RUnlock()
	return isMapped
}

func (a *account) isMappedUnderLock() bool {
	return len(a.routes) != 0
}

func (a *account) addRoute(subject string) {
	a.lock.Lock()
	defer a.lock.Unlock()
	a.routes = append(a.routes, subject)
}

// authenticate returns the line that is logged for a client of the account.
func (a *account) authenticate(isFixed bool) string {
	a.lock.RLock()
	// A writer that starts to wait here blocks every later read lock.
	var isMapped bool
	if isFixed {
		isMapped = a.isMappedUnderLock()
	} else {
		isMapped = a.isMapped()
	}
	line := fmt.Sprintf("client accepted: account=%s mapped=%t", a.name, isMapped)
	a.lock.RUnlock()
	return line
}

func round(isFixed bool) {
	shared := &account{name: "orders"}
	var running sync.WaitGroup
	running.Add(2)
	go func() {
		defer running.Done()
		shared.authenticate(isFixed)
	}()
	go func() {
		defer running.Done()
		shared.addRoute("orders.new")
	}()
	running.Wait()
}
