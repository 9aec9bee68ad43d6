#![no_main]
libfuzzer_sys::fuzz_target!(|bytes: &[u8]| seatgrid_fuzz_targets::fleet_file::run(bytes));
