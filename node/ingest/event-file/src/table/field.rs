//! The meanings of columns.

macro_rules! fields {
    ($($field:ident: $keys:literal,)+) => {
        /// The meaning of a column.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub(super) enum Field { $($field,)+ }

        /// The column keys of each field, best first.
        pub(super) const FIELDS: &[(Field, &str)] = &[$((Field::$field, $keys),)+];
    };
}

fields! {
    Time: "timestamp datetime eventtime eventtimestamp createdat occurredat orderdate datecreated \
        createddate created date eventdate orderedat processedat paidat purchasedate transactiondate \
        saledate day datum time",
    TimeOfDay: "time timeofday ordertime",
    TimeMs: "timems",
    Name: "eventname event eventtype name action transactiontype type",
    Id: "eventid uuid id",
    Url: "url pageurl pagelocation page pagepath urlpath path pathname landingpage landingsite",
    Hostname: "hostname host",
    Referrer: "referrer referer pagereferrer referrerurl referringsite",
    UtmSource: "utmsource source",
    UtmMedium: "utmmedium medium",
    UtmCampaign: "utmcampaign campaign",
    UtmContent: "utmcontent",
    UtmTerm: "utmterm",
    Visitor: "visitor visitorid clientid anonymousid userpseudoid distinctid deviceid sessionid",
    UserId: "userid user customerid",
    Email: "email customeremail billingemail emailbilling",
    Ip: "ip ipaddress clientip",
    UserAgent: "useragent",
    ScreenWidth: "screenwidth",
    Browser: "browser",
    BrowserVersion: "browserversion",
    Os: "os operatingsystem",
    OsVersion: "osversion",
    Device: "device devicecategory devicetype",
    Language: "language locale",
    Country: "countrycode country billingcountry countrycodebilling shippingcountry",
    Region: "region",
    City: "city",
    Props: "props properties",
    Title: "title pagetitle",
    SearchTerm: "searchterm",
    Interactive: "interactive",
    Presence: "presence",
    ScrollDepth: "scrolldepth",
    EngagedMs: "engagedms",
    Lcp: "lcp",
    Inp: "inp",
    Cls: "cls",
    OrderId: "orderid ordernumber orderno ordername order transactionid invoiceno invoicenumber invoiceid \
        invoice bestellnummer",
    Total: "ordertotal ordertotalamount grandtotal total totalprice totalamount revenue revenueamount \
        ordervalue orderamount amount value betrag",
    Currency: "currency currencycode ordercurrency revenuecurrency währung",
    Rate: "exchangerate rate",
    RateCurrency: "ratecurrency",
    Status: "financialstatus paymentstatus orderstatus status poststatus fulfillmentstatus \
        zahlungsstatus bestellstatus",
    Cancelled: "cancelledat canceledat cancellationdate cancelled canceled storniert",
    Refunded: "refundedamount refundamount amountrefunded orderrefundamount totalrefunded refunded refunds \
        refund",
    RefundTime: "refundedat refunddate",
    UpdateTime: "updatedat modifiedat datemodified",
    OtherId: "otherid",
    Coupon: "coupon couponcode discountcode promocode",
    Discount: "orderdiscount discountamount discounttotal totaldiscounts cartdiscountamount discount",
    Tax: "ordertax ordertotaltaxamount taxes taxtotal totaltax taxamount tax",
    Shipping: "ordershipping ordershippingamount shippingtotal shippingamount shipping",
    Items: "items",
    ItemId: "lineitemsku sku itemid productid itemsku productsku stockcode",
    ItemName: "lineitemname itemname productname producttitle product item description",
    ItemCategory: "itemcategory productcategory producttype category",
    ItemVariant: "itemvariant varianttitle variant",
    ItemPrice: "lineitemprice itemprice unitprice productprice itemcost price",
    ItemQuantity: "lineitemquantity itemquantity quantity qty",
    LineTotal: "linetotal lineamount lineitemtotal itemamount itemtotal itemrevenue",
    // Only Ringtail's export has the remaining fields.
    Source: "source",
    Channel: "channel",
    Screen: "screen",
    VisitorPrevious: "visitorprevious",
    LastingVisitor: "lastingvisitor",
    FollowsUser: "followsuser",
    Trusted: "trusted",
    Anonymous: "anonymous",
    OrderDetails: "orderdetails",
    SentName: "sentname",
}

impl Field {
    /// The fields whose values can have a decimal mark.
    pub(super) const DECIMAL: [Self; 6] = [
        Self::Total,
        Self::Refunded,
        Self::ItemPrice,
        Self::LineTotal,
        Self::Rate,
        Self::Cls,
    ];
    /// The fields whose values are dates.
    pub(super) const DATES: [Self; 2] = [Self::Time, Self::RefundTime];

    /// The fields whose values are money, starting with the best source of an event's amount.
    pub(super) const MONEY: [Self; 4] = [
        Self::Total,
        Self::LineTotal,
        Self::ItemPrice,
        Self::Refunded,
    ];

    /// Returns the column keys, best first.
    pub(super) fn keys(self) -> impl Iterator<Item = &'static str> {
        FIELDS
            .get(self as usize)
            .into_iter()
            .flat_map(|(_, keys)| keys.split(' '))
    }

    pub(super) fn is_export_only(self) -> bool {
        self >= Self::Source
    }
}
