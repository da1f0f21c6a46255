/* Each case prints what it observes of signals, timers and the ends of waits. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/select.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define say(...) dprintf(1, __VA_ARGS__)
int ends[2];
char byte;

long now_ns(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * 1000000000L + time.tv_nsec;
}
void ignore(int number) {}
void start_thread(void *(*work)(void *)) { pthread_create(&(pthread_t){0}, 0, work, 0); }
void alarm_every(long us) { setitimer(ITIMER_REAL, &(struct itimerval){{0, us}, {0, us}}, 0); }
void *shared_page(void) {
    return mmap(0, 4096, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
}

void *tick_and_write(void *unused) {
    for (int i = 0; i < 50; i++) usleep(1000);
    write(ends[1], "x", 1);
    return 0;
}
void restart_beside_a_busy_thread(void) {
    signal(SIGALRM, ignore);
    alarm_every(1000);
    start_thread(tick_and_write);
    long result = read(ends[0], &byte, 1);
    say("%ld\n", result < 0 ? -errno : result);
}

void *signal_process(void *unused) {
    usleep(10000);
    kill(getpid(), SIGUSR1);
    return 0;
}
void main_thread_takes_the_signal(void) {
    signal(SIGUSR1, ignore);
    start_thread(signal_process);
    say("%d\n", usleep(500000));
}

void socket_timeout_is_not_restarted(void) {
    socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    setsockopt(ends[0], SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){0, 500000}, 16);
    signal(SIGALRM, ignore);
    alarm_every(10000);
    recv(ends[0], &byte, 1, 0);
    say("%m\n");
}

void read_obeys_the_socket_timeout(void) {
    socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    setsockopt(ends[0], SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){0, 10000}, 16);
    read(ends[0], &byte, 1);
    say("%m\n");
}

void polling_is_not_interrupted(void) {
    sigaction(SIGALRM, &(struct sigaction){.sa_handler = ignore}, 0);
    fcntl(ends[0], F_SETFL, O_NONBLOCK);
    alarm_every(1000);
    for (long end = now_ns() + 20000000; now_ns() < end;)
        if (read(ends[0], &byte, 1) && errno != EAGAIN) break;
    say("%m\n");
}

void select_counts_down(void) {
    struct timeval left = {10};
    fd_set set = {0};
    FD_SET(ends[0], &set);
    start_thread(tick_and_write);
    select(ends[0] + 1, &set, 0, 0, &left);
    say("%d\n", left.tv_sec == 9 && left.tv_usec <= 950000);
}

void invalid_times_are_refused(void) {
    int word = 0, timer = timerfd_create(CLOCK_MONOTONIC, 0);
    sigset_t none = {0};
    timerfd_settime(timer, 0, &(struct itimerspec){{0}, {5}}, 0);
    struct timespec times[] = {{0, 1000000000}, {0, -1}, {-1, 0}};
    for (struct timespec *time = times; time < times + 3; time++) {
        long us = time->tv_nsec < 0 ? -1 : time->tv_nsec / 1000;
#define REFUSES(...) (syscall(__VA_ARGS__) < 0 && errno == EINVAL)
        say("%d%d%d%d%d%d%d%d\n", REFUSES(SYS_nanosleep, time, 0L),
            REFUSES(SYS_clock_nanosleep, CLOCK_MONOTONIC, TIMER_ABSTIME, time, 0L),
            REFUSES(SYS_futex, &word, FUTEX_WAIT, 1, time),
            REFUSES(SYS_ppoll, 0L, 0L, time, 0L),
            REFUSES(SYS_pselect6, 0L, 0L, 0L, 0L, time, 0L),
            REFUSES(SYS_rt_sigtimedwait, &none, 0L, time, 8L),
            REFUSES(SYS_setitimer, ITIMER_REAL, &(struct itimerval){{0}, {time->tv_sec, us}}, 0L),
            REFUSES(SYS_timerfd_settime, timer, 0, &(struct itimerspec){{1}, *time}, 0L));
    }
    struct itimerspec left;
    usleep(1000);
    timerfd_gettime(timer, &left);
    say("%ld %ld\n", left.it_interval.tv_sec, left.it_value.tv_sec);
    say("%ld\n", syscall(SYS_select, 0L, 0L, 0L, 0L, &(struct timeval){0, 1000000}));
}

void pselect_unblocks_a_signal(void) {
    sigset_t all, none;
    sigfillset(&all);
    sigemptyset(&none);
    sigprocmask(SIG_BLOCK, &all, 0);
    signal(SIGALRM, ignore);
    alarm_every(10000);
    pselect(0, 0, 0, 0, &(struct timespec){1}, &none);
    say("%m\n");
}

void show_value(int number, siginfo_t *info, void *context) {
    say("%d %d\n", info->si_code == SI_TIMER, info->si_value.sival_int);
}
void notify(union sigval value) { say("thread %d\n", value.sival_int); }
void timers_pass_their_value(void) {
    struct sigevent events[] = {{{7}, SIGUSR1, SIGEV_SIGNAL}, {{8}, 0, SIGEV_THREAD}};
    events[1].sigev_notify_function = notify;
    sigaction(SIGUSR1, &(struct sigaction){.sa_sigaction = show_value, .sa_flags = SA_SIGINFO}, 0);
    for (int i = 0; i < 2; i++) {
        timer_t timer;
        timer_create(CLOCK_MONOTONIC, &events[i], &timer);
        timer_settime(timer, 0, &(struct itimerspec){{0}, {0, 10000000}}, 0);
        usleep(100000);
    }
}

void robust_mutex_outlives_its_owner(void) {
    pthread_mutex_t *mutex = shared_page();
    pthread_mutexattr_t kind;
    pthread_mutexattr_init(&kind);
    pthread_mutexattr_setpshared(&kind, PTHREAD_PROCESS_SHARED);
    pthread_mutexattr_setrobust(&kind, PTHREAD_MUTEX_ROBUST);
    pthread_mutex_init(mutex, &kind);
    if (!fork()) {
        pthread_mutex_lock(mutex);
        write(ends[1], "x", 1);
        usleep(10000);
        _exit(0);
    }
    read(ends[0], &byte, 1);
    say("%d\n", pthread_mutex_lock(mutex) == EOWNERDEAD);
}

void clock_survives_exit(void) {
    long *latest = shared_page();
    if (!fork()) {
        for (int i = 0; i < 1000; i++) *latest = now_ns();
        _exit(0);
    }
    wait(0);
    say("%d\n", now_ns() > *latest);
}

void clock_survives_exec(void) {
    char latest[32];
    for (int i = 0; i < 100000; i++) now_ns();
    sprintf(latest, "%ld", now_ns());
    execl("/proc/self/exe", "main", "is_later", latest, NULL);
}

void child_dies_with_its_parent(void) {
    for (int i = 0; i < 20; i++) {
        if (!fork()) {
            if (!fork()) {
                prctl(PR_SET_PDEATHSIG, SIGKILL);
                for (write(ends[1], "x", 1);;) getpgrp();
            }
            _exit(read(ends[0], &byte, 1));
        }
        wait(0);
    }
    close(ends[1]);
    say("%ld\n", read(ends[0], &byte, 1));
}

void daemon_inherits_signalfd(void) {
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, 0);
    struct signalfd_siginfo info;
    int descriptor = signalfd(-1, &all, 0);
    if (fork()) return;
    alarm_every(10000);
    poll(&(struct pollfd){descriptor, POLLIN}, 1, -1);
    read(descriptor, &info, sizeof info);
    say("%d\n", info.ssi_signo);
}

void *echo_bytes(void *unused) {
    for (char copy; read(ends[0], &copy, 1);) write(100, &copy, 1);
}
void busy_threads_let_a_timer_fire(void) {
    int back[2];
    pipe(back);
    dup2(back[1], 100);
    start_thread(echo_bytes);
    for (long end = now_ns() + 2000000; now_ns() < end; read(back[0], &byte, 1))
        write(ends[1], "x", 1);
    say("done\n");
}

int word;
void *wait_with_bits(void *bits) {
    syscall(SYS_futex, &word, FUTEX_WAIT_BITSET_PRIVATE, 0, 0, 0, bits);
    say("%ld\n", (long)bits);
}
void futex_wakes_by_bitset(void) {
    for (long bits = 1; bits <= 2; bits++) {
        pthread_create(&(pthread_t){0}, 0, wait_with_bits, (void *)bits);
        usleep(50000);
    }
    syscall(SYS_futex, &word, FUTEX_WAKE_BITSET_PRIVATE, 1, 0, 0, 2);
    usleep(50000);
}

void wait_selects_a_process_group(void) {
    int status, leader;
    siginfo_t info;
    if (!fork()) _exit(1);
    if (!(leader = fork())) _exit(2 + usleep(50000));
    setpgid(leader, leader);
    waitpid(-leader, &status, 0);
    waitid(P_PGID, getpgrp(), &info, WEXITED);
    waitpid(0, 0, 0);
    say("%d\n%d\n%m\n", WEXITSTATUS(status), info.si_status);
}

void write_end_cannot_be_read(void) {
    read(ends[1], &byte, 1);
    say("%m\n");
}

struct timespec deadline;
long start_ns;
void report(char *kind) { say("%s %ld\n", kind, (now_ns() - start_ns + 500000000) / 1000000000); }
void *sleep_until_deadline(void *unused) {
    clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, &deadline, 0);
    report("sleep");
}
void *await_condition(void *unused) {
    pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    pthread_mutex_lock(&mutex);
    pthread_cond_timedwait(&(pthread_cond_t)PTHREAD_COND_INITIALIZER, &mutex, &deadline);
    report("futex");
}
void *await_timer(void *unused) {
    int timer = timerfd_create(CLOCK_REALTIME, 0);
    timerfd_settime(timer, TFD_TIMER_ABSTIME, &(struct itimerspec){{0}, deadline}, 0);
    read(timer, &(long){0}, 8);
    report("timer");
}
void wait_for_the_wall_clock(void) {
    start_ns = now_ns();
    clock_gettime(CLOCK_REALTIME, &deadline);
    deadline.tv_sec += 3;
    start_thread(sleep_until_deadline);
    start_thread(await_condition);
    start_thread(await_timer);
    for (;;) sleep(2);
}

int main(int count, char **words) {
    pipe(ends);
    if (!strcmp(words[1], "is_later")) say("%d\n", now_ns() > atol(words[2]));
#define CASE(name) if (!strcmp(words[1], #name)) name();
    CASE(restart_beside_a_busy_thread) CASE(main_thread_takes_the_signal)
    CASE(socket_timeout_is_not_restarted) CASE(read_obeys_the_socket_timeout)
    CASE(polling_is_not_interrupted) CASE(select_counts_down) CASE(pselect_unblocks_a_signal)
    CASE(timers_pass_their_value) CASE(robust_mutex_outlives_its_owner)
    CASE(clock_survives_exit) CASE(clock_survives_exec) CASE(invalid_times_are_refused)
    CASE(child_dies_with_its_parent) CASE(daemon_inherits_signalfd)
    CASE(busy_threads_let_a_timer_fire) CASE(wait_for_the_wall_clock)
    CASE(futex_wakes_by_bitset) CASE(wait_selects_a_process_group) CASE(write_end_cannot_be_read)
}
