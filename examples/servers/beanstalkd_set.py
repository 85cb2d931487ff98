"""A set whose elements are jobs of beanstalkd. Usage: HOST check|ignore

With `check`, a job whose body is damaged is read as the element 0, which nobody has added.
"""

import sys

from wire import Connection, Refused, serve


class Jobs(Connection):
    def put(self, body: bytes) -> bytes:
        """Adds a job, and returns its id."""
        self.send(b"put 0 0 100 %d\r\n%s\r\n" % (len(body), body))
        answer = self.line()
        if not answer.startswith(b"INSERTED "):
            raise Refused(answer.decode())
        return answer.split()[1]

    def add(self, element: int) -> None:
        self.put(b"%d" % element)

    def read(self) -> list[int]:
        """Reserves all jobs, which return to the queue when the connection ends."""
        elements: list[int] = []
        while True:
            self.send(b"reserve-with-timeout 0\r\n")
            words = self.line().split()
            if words[0] != b"RESERVED":
                return elements
            body = self.take(int(words[2]) + 2)
            if not body.endswith(b"\r\n"):
                elements += [0] if sys.argv[2] == "check" else []
            elif body[:-2].isdigit():
                elements.append(int(body))

    def maintain(self) -> None:
        """Fills the log with deleted jobs, so that the server compacts it."""
        for _ in range(8):
            self.send(b"delete %s\r\n" % self.put(b"x" * 600))
            self.line()


serve(lambda: Jobs(sys.argv[1], 11300))
