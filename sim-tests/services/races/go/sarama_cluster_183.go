// Double close of a channel in Consumer.Close of sarama-cluster.
//
// Close polls the stop channel with a select, and closes it in the default case. Two concurrent
// callers can both find it open, and the later one panics with "close of closed channel". The fix
// runs the whole shutdown under a sync.Once.
//
// Report: https://github.com/bsm/sarama-cluster/pull/183
// Fix: https://github.com/bsm/sarama-cluster/pull/184
package main

import "sync"

type consumer struct {
	stop     chan struct{}
	stopped  chan struct{}
	messages chan string
	once     sync.Once
}

func (c *consumer) consume() {
	defer close(c.stopped)
	<-c.stop
}

// finish waits for the consuming goroutine to return, then closes its output.
func (c *consumer) finish() {
	<-c.stopped
	close(c.messages)
}

func (c *consumer) shutDown(isFixed bool) {
	if isFixed {
		c.once.Do(func() {
			close(c.stop)
			c.finish()
		})
		return
	}

	select {
	case <-c.stop:
		return
	default:
		// Another caller can close the channel after this one has found it open.
		close(c.stop)
	}
	c.finish()
}

func round(isFixed bool) {
	shared := &consumer{
		stop:     make(chan struct{}),
		stopped:  make(chan struct{}),
		messages: make(chan string),
	}
	go shared.consume()

	var callers sync.WaitGroup
	callers.Add(2)
	for i := 0; i < 2; i++ {
		go func() {
			shared.shutDown(isFixed)
			callers.Done()
		}()
	}
	callers.Wait()
}
