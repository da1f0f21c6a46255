// Prints values that depend on the clock, hash seeds and thread scheduling.
use std::collections::HashSet;
use std::time::{Duration, SystemTime};

fn main() {
    for _ in std::io::stdin().lines() {
        for worker in HashSet::from([1, 2, 3]) {
            std::thread::spawn(move || {
                std::thread::sleep(Duration::from_secs(worker / 2));
                println!("{worker} {:?} {:?}", HashSet::from([1, 2, 3, 4]), SystemTime::now());
            });
        }
    }
}
