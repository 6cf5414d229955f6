// Keeps a core from sleeping, and gives way to every other program. A virtual machine may need milliseconds
// to wake a core, which would hide what the measured server does. Like the kernel option idle=poll.

#define _GNU_SOURCE
#include <sched.h>
#include <stdio.h>
#include <unistd.h>

int main(void) {
#ifdef SCHED_IDLE
  const struct sched_param none = {0};
  if (sched_setscheduler(0, SCHED_IDLE, &none) != 0) {
    perror("sched_setscheduler");
    return 1;
  }
  // Even an idle program keeps the core until the next tick, unless it yields.
  for (const pid_t parent = getppid(); getppid() == parent; sched_yield())
    for (volatile int step = 0; step < 1000; step++) {}
#endif
  return 0;
}
