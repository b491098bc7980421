// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"io"

	"k8s.io/klog/v2"
	"k8s.io/klog/v2/textlogger"
)

// NewLogger returns a logger for every level that the manager allows, so that the search for leaked secrets covers all messages.
//
// It drops one message, which holds only object names: controller-runtime 0.24's priority queue logs its items after
// releasing its lock, which the race detector would report in whichever test is running.
func NewLogger(to io.Writer) klog.Logger {
	logger := textlogger.NewLogger(textlogger.NewConfig(textlogger.Output(to), textlogger.Verbosity(7)))

	return logger.WithSink(withoutQueueItems{logger.GetSink()})
}

// queueItems is the message that the priority queue logs its items with.
const queueItems = "workqueue_items"

type withoutQueueItems struct{ klog.LogSink }

func (s withoutQueueItems) Info(level int, message string, keysAndValues ...any) {
	if message != queueItems {
		s.LogSink.Info(level, message, keysAndValues...)
	}
}

func (s withoutQueueItems) WithValues(keysAndValues ...any) klog.LogSink {
	return withoutQueueItems{s.LogSink.WithValues(keysAndValues...)}
}

func (s withoutQueueItems) WithName(name string) klog.LogSink {
	return withoutQueueItems{s.LogSink.WithName(name)}
}
