//! Well-known column headers of Vietnamese lists, and the fields that they map to.

use super::super::values::FAMILY_AND_MIDDLE;

/// Each field with its comma-separated column headers, which are written without case, diacritics, spaces and punctuation.
pub const TITLES: [(&str, &str); 35] = [
    (
        "personal_id",
        "sodinhdanh,sodinhdanhcanhan,madinhdanh,madinhdanhcanhan,soddcn,soddcncccdcmnd,cccd,socccd,\
         sothecccd,socancuoc,socancuoccongdan,cccdcmnd,cmndcccd,socmndcccd,socccdcmnd,socccdddcn,\
         personalid",
    ),
    ("old_id_numbers", "cmnd,socmnd,socmndcu,cmndcu,sochungminhnhandan,cmnd9so,socmnd9so"),
    (
        "birth_name",
        "hovaten,hoten,hotenkhaisinh,hovatenkhaisinh,hochudemvatenkhaisinh,hochudemvaten,hovatencongdan,\
         fullname",
    ),
    (FAMILY_AND_MIDDLE, "hodem,hovadem,hovatendem,hovachudem,hotendem,holot,hovalot,hovachulot,hovatenlot"),
    ("birth_name.family", "ho"),
    ("birth_name.middle", "dem,lot,chudem,tendem,chulot,tenlot"),
    ("birth_name.given", "ten"),
    ("birth_date", "ngaysinh,ngaythangnamsinh,namsinh,ngaynamsinh,ntns,birthdate,dateofbirth"),
    ("gender", "gioitinh,phai,gt,gender,sex,namnu"),
    ("ethnicity", "dantoc"),
    ("nationalities", "quoctich"),
    ("place_of_origin.detail", "quequan,nguyenquan"),
    ("birth_place.detail", "noisinh"),
    ("birth_registration_place.detail", "noidangkykhaisinh,noidkks"),
    (
        "permanent_residence.detail",
        "noithuongtru,thuongtru,diachithuongtru,noidangkythuongtru,hokhauthuongtru,hktt,diachi,noidkhktt",
    ),
    ("permanent_residence.unit_code", "maxa,maphuongxa,maxaphuong,maxathuongtru,madvhc"),
    ("current_residence.detail", "noiohientai,noiohiennay,choohiennay,diachihientai,tamtru,noitamtru"),
    ("residence_file_no", "sohsct,sohosocutru,sohoso,sohokhau,sosohokhau"),
    ("household_role", "quanhevoichuho,quanhechuho,qhvoichuho,qhchuho"),
    ("marital_status", "tinhtranghonnhan,honnhan"),
    ("blood_type", "nhommau"),
    ("phone_numbers", "sdt,sodt,sodienthoai,dienthoai,dtdd,didong,phone,mobile"),
    ("email_addresses", "email,thudientu"),
    ("relations[0].name", "hotencha,hovatencha,hotenbo,hovatenbo,tencha,tenbo"),
    ("relations[1].name", "hotenme,hovatenme,tenme"),
    ("relations[2].name", "hotenvochong,hovatenvochong,hotenvohoacchong,vochong"),
    ("credentials[0].issued_on", "ngaycap,ngaycapcccd,ngaycapthe,ngaycapcancuoc"),
    ("credentials[0].issuing_authority", "noicap,noicapcccd,coquancap"),
    ("credentials[0].expires_on", "ngayhethan,cogiatriden,giatriden"),
    ("credentials[1].number", "sothebhyt,bhyt,mathebhyt,masobhyt"),
    ("credentials[2].number", "sosobhxh,bhxh,masobhxh,sobhxh"),
    ("credentials[3].number", "masothue,mst,masothuecanhan"),
    ("credentials[4].number", "gplx,sogplx,sogiaypheplaixe"),
    ("credentials[5].number", "hochieu,sohochieu"),
    ("extensions[0].value.text", "nghenghiep"),
];

/// Constants that a generated mapping adds for a field: (field prefix, constant, value).
pub const IMPLIED_CONSTANTS: [(&str, &str, &str); 11] = [
    ("permanent_residence.unit_code", "permanent_residence.unit_edition", "v34"),
    ("relations[0]", "relations[0].kind", "father"),
    ("relations[1]", "relations[1].kind", "mother"),
    ("relations[2]", "relations[2].kind", "spouse"),
    ("credentials[0]", "credentials[0].type", "citizen_id_card"),
    ("credentials[1]", "credentials[1].type", "health_insurance"),
    ("credentials[2]", "credentials[2].type", "social_insurance"),
    ("credentials[3]", "credentials[3].type", "tax_code"),
    ("credentials[4]", "credentials[4].type", "driving_licence"),
    ("credentials[5]", "credentials[5].type", "passport"),
    ("extensions[0]", "extensions[0].name", "occupation"),
];

/// Tick marks in a column that stands for one gender.
pub const MARKS: [&str; 6] = ["x", "1", "v", "+", "✓", "*"];
